package expr

import (
	"regexp"
	"strings"

	"github.com/weirstream/weir/platform/record/javaregexp"
)

// finder is a regular expression: of package regexp, or one in which Java can say more.
type finder interface {
	NumSubexp() int
	MatchString(s string) bool
	FindStringSubmatchIndex(s string) []int
}

// compiled is a regular expression that is compiled once as long as it stays the same.
type compiled struct {
	set    bool
	text   string
	re     finder // nil: the text is none
	every  *retried
	sought *sought
	late   error // why an answer was given up
}

// pattern compiles a regular expression.
func (u *unit) pattern(s string, translate func(string) string) finder {
	known, _ := u.memory.(*compiled)
	if known == nil {
		known = new(compiled)
		u.memory = known
	}
	return known.of(s, translate)
}

// of gives the regular expression of a pattern; nil: it is none.
func (c *compiled) of(s string, translate func(string) string) finder {
	if c.set && c.text == s {
		return c.re
	}
	*c = compiled{set: true, text: strings.Clone(s)}
	expression := translate(s)
	if re, err := regexp.Compile(expression); err == nil && (expression != s || !readsOtherwise(expression)) {
		c.re = re
		if re.MatchString("") { // after a match, Java finds an empty one that begins where it ends
			c.every = c.retry(expression)
		}
		return c.re
	}
	if c.every = c.retry(expression); c.every != nil {
		c.re = c.every
	}
	return c.re
}

// readsOtherwise tells whether Java reads a set of characters otherwise: with another set in it, or what two have in common.
func readsOtherwise(expression string) bool {
	_, set, ok := strings.Cut(expression, "[")
	for ok {
		if set = strings.TrimPrefix(strings.TrimPrefix(set, "^"), "]"); strings.HasPrefix(set, `\`) && len(set) > 1 {
			set = set[2:]
		}
		end := strings.IndexAny(set, "[]&")
		if end < 0 {
			return false
		}
		if set[end] == '[' && (end == 0 || set[end-1] != '\\') || strings.HasPrefix(set[end:], "&&") {
			return true
		}
		if set[end] == '&' {
			set = set[end+1:]
			continue
		}
		_, set, ok = strings.Cut(set[end:], "[")
	}
	return false
}

func (c *compiled) retry(expression string) *retried {
	re, err := javaregexp.Compile(expression)
	if err != nil {
		return nil
	}
	return &retried{re: re, of: c}
}

// find is where the pattern that pattern gave last matches a text first, as regexp says it.
func (u *unit) find(s string) []int {
	known, _ := u.memory.(*compiled)
	re, ok := known.re.(*regexp.Regexp)
	if !ok {
		return known.re.FindStringSubmatchIndex(s)
	}
	if known.sought == nil {
		known.sought = seek(known.text, re)
	}
	return known.sought.find(s)
}

// findAll is where the pattern that pattern gave last matches.
func (u *unit) findAll(s string) [][]int {
	known, _ := u.memory.(*compiled)
	var all [][]int
	if known.every != nil {
		all = known.every.all(s)
	} else {
		re, _ := known.re.(*regexp.Regexp)
		all = re.FindAllStringSubmatchIndex(s, maxMatches+1)
	}
	if len(all) > maxMatches {
		known.late = errMatches
		return nil
	}
	return all
}

// byPattern is byRow for kernels with a pattern, which may take too long for a text.
func byPattern(f rowKernel) kernel {
	return byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
		f(e, u, i, a)
		if known, _ := u.memory.(*compiled); known != nil && known.late != nil {
			e.fail(i, "%v", known.late)
			u.null(e, i)
			known.late = nil
		}
	})
}

// retried is an expression that tries one way after the other.
type retried struct {
	re *javaregexp.Regexp
	of *compiled
}

func (r *retried) NumSubexp() int            { return r.re.NumSubexp() }
func (r *retried) MatchString(s string) bool { return r.from(s, 0) != nil }

func (r *retried) FindStringSubmatchIndex(s string) []int { return r.from(s, 0) }

func (r *retried) from(s string, at int) []int {
	found, err := r.re.Find(s, at)
	if err != nil {
		r.of.late = err
	}
	return found
}

func (r *retried) all(s string) [][]int {
	var out [][]int
	for at := 0; at <= len(s) && len(out) <= maxMatches; {
		found := r.from(s, at)
		if found == nil {
			break
		}
		out = append(out, found)
		if at = found[1]; at == found[0] {
			at++ // on to the next character
		}
	}
	return out
}
