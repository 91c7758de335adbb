package expr

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// patterns returns the pattern matching functions.
func patterns() []Function {
	optional := func(result sqltype.Type) func(*binding) (sqltype.Type, error) {
		return gives(result.Null(), text, text, integer)
	}
	return []Function{
		{Name: "LIKE", least: 2, most: 3, bind: gives(boolean, text), run: byRow(like), prepare: prepareLike},
		{Name: "REGEXP", Args: "text, pattern", Doc: "Returns whether the regular expression matches any part of the string.", Example: "REGEXP('a1', '[0-9]')", Answer: "TRUE",
			least: 2, most: 2, bind: gives(boolean, text), run: byPattern(matches)},
		{Name: "REGEXP_EXTRACT", Args: "text, pattern[, group]", Doc: "Returns the first match of the regular expression or of one of its groups, or NULL if there is no match.", Example: "REGEXP_EXTRACT('id=42', 'id=([0-9]+)', 1)", Answer: "42",
			least: 2, most: 3, bind: gives(text.Null(), text, text, integer), run: byPattern(extract)},
		{Name: "REGEXP_REPLACE", Args: "text, pattern, replacement", Doc: "Replaces every match of the regular expression.", Example: "REGEXP_REPLACE('a1b22', '[0-9]+', '#')", Answer: "a#b#",
			least: 3, most: 3, bind: gives(text, text), run: byPattern(replacePattern)},
		{Name: "REGEXP_COUNT", Args: "text, pattern", Doc: "Returns the number of matches of the regular expression.", Example: "REGEXP_COUNT('a1b22', '[0-9]+')", Answer: "2", least: 2, most: 2, bind: optional(integer),
			run: matching(func(_ *Eval, u *unit, i int32, re *compiled, s string) {
				u.out.Ints[i] = int64(len(re.findAll(s)))
			})},
		{Name: "REGEXP_INSTR", Args: "text, pattern", Doc: "Returns the 1-based position of the first match of the regular expression, or 0 if there is no match.", Example: "REGEXP_INSTR('ab12', '[0-9]')", Answer: "3", least: 2, most: 2, bind: optional(integer),
			run: matching(func(_ *Eval, u *unit, i int32, re *compiled, s string) {
				u.out.Ints[i] = 0
				if at := re.find(s); at != nil {
					u.out.Ints[i] = int64(runes(s[:at[0]])) + beyond(s[:at[0]]) + 1
				}
			})},
		{Name: "REGEXP_SUBSTR", Args: "text, pattern", Doc: "Returns the first match of the regular expression, or NULL if there is no match.", Example: "REGEXP_SUBSTR('ab12', '[0-9]+')", Answer: "12", least: 2, most: 2, bind: optional(text),
			run: matching(func(e *Eval, u *unit, i int32, re *compiled, s string) {
				at := re.find(s)
				if at == nil {
					u.null(e, i)
					return
				}
				u.out.Texts[i] = s[at[0]:at[1]]
			})},
		{Name: "REGEXP_EXTRACT_ALL", Args: "text, pattern[, group]", Doc: "Returns all matches of the regular expression or of one of its groups.", Example: "REGEXP_EXTRACT_ALL('a1b22', '([0-9]+)')", Answer: "[1, 22]", least: 2, most: 3,
			bind: optional(sqltype.Type{Kind: sqltype.Array, Elem: nullText()}), run: byPattern(extractAll)},
		{Name: "SIMILAR TO", least: 2, most: 3, bind: gives(boolean, text),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				escape := ""
				if len(a) == 3 {
					escape = a[2].Texts[i]
				}
				re := u.pattern(a[1].Texts[i], func(p string) string { return similar(p, escape) })
				u.out.Bools[i] = re != nil && re.matches(a[0].Texts[i])
			})},
	}
}

// matching returns a kernel over a string and a regular expression. An invalid expression results in NULL.
func matching(f func(e *Eval, u *unit, i int32, re *compiled, s string)) kernel {
	return byPattern(func(e *Eval, u *unit, i int32, a []*Vector) {
		if re := u.pattern(a[1].Texts[i], nil); re != nil {
			f(e, u, i, re, a[0].Texts[i])
			return
		}
		u.null(e, i)
	})
}

func extractAll(e *Eval, u *unit, i int32, a []*Vector) {
	re, group := u.pattern(a[1].Texts[i], nil), int64(1)
	if len(a) == 3 {
		group = a[2].Ints[i]
	}
	if re == nil || group < 0 || group > int64(re.groups()) {
		u.null(e, i)
		return
	}
	s := a[0].Texts[i]
	found := re.findAll(s)
	parts := e.parts(len(found))
	for n, at := range found {
		parts[n] = Constant{Null: true}
		if from := at[2*group]; from >= 0 {
			parts[n] = Constant{Text: s[from:at[2*group+1]]}
		}
	}
	u.out.Items[i] = Constant{Parts: parts}
}

// classNames matches the names of character classes, as in [[:ALPHA:]].
var classNames = lazyregexp.New(`\[:[A-Za-z]+:\]`)

// similar converts a SIMILAR TO pattern, which must match the whole string, to a regular expression. A character after
// the escape character is literal.
func similar(p, escape string) string {
	var b strings.Builder
	b.WriteString(`(?s)^(?:`)
	within, escaped := false, false // […]
	p = classNames.ReplaceAllStringFunc(p, strings.ToLower)
	for _, r := range p {
		switch {
		case escaped:
			b.WriteString(regexp.QuoteMeta(string(r)))
			escaped = false
		case string(r) == escape:
			escaped = true
		case r == '%' && !within:
			b.WriteString(`.*`)
		case r == '_' && !within:
			b.WriteByte('.')
		case strings.ContainsRune(`$\`, r), r == '^' && !within:
			b.WriteString(`\` + string(r))
		default:
			within = within && r != ']' || r == '['
			b.WriteRune(r)
		}
	}
	b.WriteString(`)$`)
	return b.String()
}

func matches(_ *Eval, u *unit, i int32, a []*Vector) {
	re := u.pattern(a[1].Texts[i], nil)
	u.out.Bools[i] = re != nil && a[1].Texts[i] != "" && re.matches(a[0].Texts[i])
}

func extract(e *Eval, u *unit, i int32, a []*Vector) {
	group := 0
	if len(a) == 3 {
		group = int(max(-1, min(1000, a[2].Ints[i])))
	}
	if re := u.pattern(a[1].Texts[i], nil); re != nil && group >= 0 && group <= re.groups() {
		s := a[0].Texts[i]
		if at := re.find(s); at != nil && at[2*group] >= 0 {
			u.out.Texts[i] = s[at[2*group]:at[2*group+1]]
			return
		}
	}
	u.null(e, i)
}

func replacePattern(e *Eval, u *unit, i int32, a []*Vector) {
	re := u.pattern(a[1].Texts[i], nil)
	if re == nil {
		u.null(e, i)
		return
	}
	s, start, done := a[0].Texts[i], len(e.bytes), 0
	for _, at := range re.findAll(s) {
		e.spend(len(a[2].Texts[i]))
		e.bytes = append(append(e.bytes, s[done:at[0]]...), a[2].Texts[i]...)
		done = at[1]
	}
	if done == 0 && len(e.bytes) == start {
		u.out.Texts[i] = s
		return
	}
	e.bytes = append(e.bytes, s[done:]...)
	u.out.Texts[i] = e.keepText(start)
}

// prepareLike optimizes a constant pattern. Most are a plain prefix, suffix or substring.
func prepareLike(u *unit) error {
	p := u.args[1].node
	if p.Op != OpConstant || p.Value.Null || len(u.args) > 2 {
		return nil
	}
	s := p.Value.Text
	inner := strings.Trim(s, "%")
	if strings.ContainsAny(inner, `_\`) {
		return nil
	}
	if strings.Contains(inner, "%") {
		parts := strings.Split(s, "%")
		u.run = byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Bools[i] = containsInOrder(a[0].Texts[i], parts) })
		return nil
	}
	front, back := strings.HasPrefix(s, "%"), strings.HasSuffix(s, "%")
	test := strings.Contains
	switch {
	case !front && !back:
		test = func(s, p string) bool { return s == p }
	case !front:
		test = strings.HasPrefix
	case !back:
		test = strings.HasSuffix
	}
	u.run = byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Bools[i] = test(a[0].Texts[i], inner) })
	return nil
}

// containsInOrder reports whether s starts with the first part, ends with the last, and has the others in between.
func containsInOrder(s string, parts []string) bool {
	s, ok := strings.CutPrefix(s, parts[0])
	for _, part := range parts[1 : len(parts)-1] {
		if ok {
			_, s, ok = strings.Cut(s, part)
		}
	}
	return ok && strings.HasSuffix(s, parts[len(parts)-1])
}

func like(e *Eval, u *unit, i int32, a []*Vector) {
	escape, given := '\\', len(a) == 3
	if given {
		r, size := utf8.DecodeRuneInString(a[2].Texts[i])
		if size == 0 || size < len(a[2].Texts[i]) {
			e.fail(i, "ESCAPE requires a single character, got %q", clipped(a[2].Texts[i]))
			u.null(e, i)
			return
		}
		escape = r
		if !escapes(a[1].Texts[i], a[2].Texts[i]) {
			e.fail(i, "invalid escape sequence in pattern %q: %s must precede a wildcard or itself", clipped(a[1].Texts[i]), a[2].Texts[i])
			u.null(e, i)
			return
		}
	}
	re := u.pattern(a[1].Texts[i], func(p string) string { return likePattern(p, escape, given) })
	u.out.Bools[i] = re != nil && re.matches(a[0].Texts[i])
}

// escapes reports whether the escape character precedes only characters that can be escaped.
func escapes(p, escape string) bool {
	for at := strings.Index(p, escape); at >= 0; at = strings.Index(p, escape) {
		if p = p[at+len(escape):]; p == "" || p[0] != '%' && p[0] != '_' && !strings.HasPrefix(p, escape) {
			return false
		}
		_, size := utf8.DecodeRuneInString(p)
		p = p[size:]
	}
	return true
}

// likePattern converts a LIKE pattern to a regular expression. Without ESCAPE, a backslash escapes only an underscore.
func likePattern(p string, escape rune, given bool) string {
	var b strings.Builder
	b.WriteString(`(?s)^`)
	escaped := false
	for at, r := range p {
		next, _ := utf8.DecodeRuneInString(p[at+utf8.RuneLen(r):])
		switch {
		case escaped:
			b.WriteString(regexp.QuoteMeta(string(r)))
			escaped = false
		case r == escape && (given && (next == '%' || next == '_' || next == escape) || !given && next == '_'):
			escaped = true
		case r == '%':
			b.WriteString(`.*`)
		case r == '_':
			b.WriteString(`[^\n]`) // as in Flink
		default:
			b.WriteString(regexp.QuoteMeta(string(r)))
		}
	}
	b.WriteByte('$')
	return b.String()
}
