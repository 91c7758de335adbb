package expr

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/theory/jsonpath"
	"github.com/theory/jsonpath/spec"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// path is a JSON path. Its prefix of plain names and indexes is evaluated on the text. Only the values that wildcards
// and filters read are decoded.
type path struct {
	strict bool
	steps  []step
	rest   []*spec.Segment // if empty, the path selects one value; otherwise a list
	// exactText is the path as it is written, if its filters compare large numbers exactly.
	exactText string
}

type step struct {
	name  string
	index int
	named bool
}

func parsePath(s string) (*path, error) {
	p := &path{strict: true} // unless the path specifies lax
	s = strings.TrimSpace(s)
	if mode, rest, ok := strings.Cut(s, " "); ok && (strings.EqualFold(mode, "lax") || strings.EqualFold(mode, "strict")) {
		p.strict = strings.EqualFold(mode, "strict")
		s = strings.TrimSpace(rest)
	}
	if s != "" && s[0] != '$' {
		s = "$." + s
	}
	full, err := jsonpath.Parse(s)
	if err != nil {
		if quoted, invalid := jsonpath.Parse(quoteNames(s)); invalid == nil {
			full, err = quoted, nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("invalid JSON path %q (expected a path such as '$.a.b[0]'): %w", clipped(s), err)
	}
	segments := full.Query().Segments()
	for len(segments) > 0 {
		at, definite := definiteStep(segments[0])
		if !definite {
			p.rest = segments
			break
		}
		p.steps, segments = append(p.steps, at), segments[1:]
	}
	return p, nil
}

var (
	// nameOrBrackets matches a name after one or two dots, or a selector in brackets.
	nameOrBrackets = lazyregexp.New(`\.\.?[^.\[\]()*'"\\\s]+|\[(?:'[^']*'|"[^"]*"|[^\]])*\]`)
)

// quoteNames puts the names of a path in brackets. Flink accepts names such as user-agent and @timestamp without them.
func quoteNames(path string) string {
	return nameOrBrackets.ReplaceAllStringFunc(path, func(s string) string {
		switch {
		case s[0] == '[':
			return s
		case s[1] == '.':
			return "..['" + s[2:] + "']"
		}
		return "['" + s[1:] + "']"
	})
}

func definiteStep(s *spec.Segment) (step, bool) {
	if s.IsDescendant() || len(s.Selectors()) != 1 {
		return step{}, false
	}
	switch at := s.Selectors()[0].(type) {
	case spec.Name:
		return step{name: string(at), named: true}, true
	case spec.Index:
		return step{index: int(at)}, true
	}
	return step{}, false
}

// find returns the JSON text at the path in a valid document.
func (p *path) find(doc string) (string, bool) {
	at := strings.TrimLeft(doc, jsonBlank)
	for _, s := range p.steps {
		var ok bool
		if at, ok = s.into(at); !ok {
			return "", false
		}
	}
	at = at[:jsonEnd(at)]
	if p.rest == nil {
		return at, true
	}
	found := []string{at}
	root := any(nil)
	segments, decode := p.comparable(doc)
	for _, segment := range segments {
		var next []string
		for _, v := range found {
			next = appendFound(next, segment, v, decode, func() any {
				if root == nil {
					root = decode(doc)
				}
				return root
			})
		}
		found = next
	}
	return "[" + strings.Join(found, ",") + "]", true
}

// appendFound adds what a segment of a path finds in a value, in the document's order.
func appendFound(out []string, s *spec.Segment, v string, decode func(string) any, root func() any) []string {
	parts := partsOf(v)
	for _, selector := range s.Selectors() {
		switch at := selector.(type) {
		case spec.Name:
			if m, ok := (step{name: string(at), named: true}).into(v); ok {
				out = append(out, m[:jsonEnd(m)])
			}
		case spec.Index:
			if m, ok := (step{index: int(at)}).into(v); ok {
				out = append(out, m[:jsonEnd(m)])
			}
		case spec.WildcardSelector:
			out = append(out, parts...)
		case spec.SliceSelector:
			if v[0] != '[' {
				continue
			}
			low, high := at.Bounds(len(parts))
			for i := low; at.Step() > 0 && i < high; i += at.Step() {
				out = append(out, parts[i])
			}
			for i := high; at.Step() < 0 && i > low; i += at.Step() {
				out = append(out, parts[i])
			}
		case *spec.FilterSelector:
			candidates := parts
			if v[0] == '{' && !s.IsDescendant() { // as in Flink, the filter tests the object rather than its members
				candidates = []string{v}
			}
			for _, part := range candidates {
				if at.Eval(decode(part), root()) {
					out = append(out, part)
				}
			}
		}
	}
	if s.IsDescendant() {
		for _, part := range parts {
			out = appendFound(out, s, part, decode, root)
		}
	}
	return out
}

func decoded(v string) any {
	var out any
	_ = json.Unmarshal([]byte(v), &out) // part of a valid document
	return out
}

// partsOf returns the elements of an array, or the values of an object's members.
func partsOf(v string) []string {
	var out []string
	for _, m := range membersOf(v) {
		out = append(out, m.value)
	}
	return out
}

// membersOf returns the members of an object, or the elements of an array without keys.
func membersOf(v string) []member {
	if single(v) {
		return nil
	}
	var out []member
	rest := strings.TrimLeft(v[1:], jsonBlank)
	for rest != "" && rest[0] != '}' && rest[0] != ']' {
		var m member
		if v[0] == '{' {
			end := jsonEnd(rest)
			m.key = jsonText(rest[:end])
			rest = strings.TrimLeft(rest[end:], jsonBlank)
			rest = strings.TrimLeft(rest[1:], jsonBlank) // the colon
		}
		end := jsonEnd(rest)
		m.value = rest[:end]
		out = append(out, m)
		if rest = strings.TrimLeft(rest[end:], jsonBlank); rest != "" && rest[0] == ',' {
			rest = strings.TrimLeft(rest[1:], jsonBlank)
		}
	}
	return out
}

const jsonBlank = " \t\r\n"

// into follows one step of a path. If a key is duplicated, the last member applies.
func (s step) into(v string) (string, bool) {
	if v == "" || s.named && v[0] != '{' || !s.named && v[0] != '[' {
		return "", false
	}
	found, ok := "", false
	var ends []string // for an index that counts from the end
	rest := strings.TrimLeft(v[1:], jsonBlank)
	for n := 0; rest != "" && rest[0] != '}' && rest[0] != ']'; n++ {
		matches := n == s.index
		if s.named {
			end := jsonEnd(rest)
			matches = jsonText(rest[:end]) == s.name
			rest = strings.TrimLeft(rest[end:], jsonBlank)
			rest = strings.TrimLeft(rest[1:], jsonBlank) // the colon
		}
		switch {
		case matches:
			found, ok = rest, true
			if !s.named {
				return found, true
			}
		case s.index < 0:
			ends = append(ends, rest)
		}
		rest = strings.TrimLeft(rest[jsonEnd(rest):], jsonBlank)
		if rest != "" && rest[0] == ',' {
			rest = strings.TrimLeft(rest[1:], jsonBlank)
		}
	}
	if at := len(ends) + s.index; s.index < 0 && at >= 0 {
		return ends[at], true
	}
	return found, ok
}

// jsonEnd returns the end offset of the value at the start of s.
func jsonEnd(s string) int {
	depth := 0
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '"':
			for i++; i < len(s) && s[i] != '"'; i++ {
				if s[i] == '\\' {
					i++
				}
			}
			if depth == 0 {
				return min(i+1, len(s))
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth <= 0 {
				return i + 1 + min(depth, 0) // an enclosing bracket ends a number
			}
		case ',', ':', ' ', '\t', '\r', '\n':
			if depth == 0 {
				return i
			}
		}
	}
	return len(s)
}

// jsonText returns the value of a quoted JSON string.
func jsonText(quoted string) string {
	if !strings.Contains(quoted, `\`) {
		return quoted[1 : len(quoted)-1]
	}
	var s string
	if json.Unmarshal([]byte(quoted), &s) != nil {
		return ""
	}
	return s
}
