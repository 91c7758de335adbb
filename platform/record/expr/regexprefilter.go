package expr

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"
)

// sought finds the first match of a regular expression. Most expressions have a literal that occurs in every match,
// which is much faster to search for than trying the expression at each position.
type sought struct {
	re     *regexp.Regexp
	text   string // empty if there is none
	before int    // the maximum bytes of a match before the literal
	inner  *regexp.Regexp
	short  *shortSearch
}

// seek finds the literal of an expression in Go's syntax.
func seek(expression string, re *regexp.Regexp) *sought {
	out := &sought{re: re}
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil || looksBack(tree) {
		return out
	}
	parts := []*syntax.Regexp{tree}
	if tree.Op == syntax.OpConcat {
		parts = tree.Sub
	}
	before := 0
	for _, part := range parts {
		if part.Op == syntax.OpLiteral && part.Flags&syntax.FoldCase == 0 && len(part.Rune) > len(out.text) {
			out.text, out.before = string(part.Rune), before
		}
		n := mostBytes(part)
		if n < 0 {
			break
		}
		before += n
	}
	if out.text == "" {
		return out
	}
	if out.short, err = newShortSearch(tree); err != nil {
		return &sought{re: re}
	}
	nowhere(tree)
	if out.inner, err = regexp.Compile(tree.String()); err != nil || out.inner.NumSubexp() != re.NumSubexp() {
		out.text = ""
	}
	return out
}

// find is FindStringSubmatchIndex.
func (f *sought) find(s string) []int {
	if f.text == "" {
		return f.re.FindStringSubmatchIndex(s)
	}
	at := strings.Index(s, f.text)
	if at < 0 {
		return nil
	}
	from := at - f.before
	for from > 0 && !utf8.RuneStart(s[from]) {
		from--
	}
	if found := f.short.find(s, max(from, 0)); found != nil {
		return found
	}
	if from <= 0 {
		return f.re.FindStringSubmatchIndex(s)
	}
	found := f.inner.FindStringSubmatchIndex(s[from:])
	for i := range found {
		if found[i] >= 0 {
			found[i] += from
		}
	}
	return found
}

// looksBack reports whether an expression depends on the preceding text, other than through a start-of-text anchor.
func looksBack(n *syntax.Regexp) bool {
	switch n.Op {
	case syntax.OpBeginLine, syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return true
	}
	for _, sub := range n.Sub {
		if looksBack(sub) {
			return true
		}
	}
	return false
}

// nowhere disables start-of-text anchors, so that an expression applies to the rest of a string.
func nowhere(n *syntax.Regexp) {
	if n.Op == syntax.OpBeginText {
		n.Op = syntax.OpNoMatch
	}
	for _, sub := range n.Sub {
		nowhere(sub)
	}
}

// mostBytes returns the length of the longest match, or -1 if it is unbounded.
func mostBytes(n *syntax.Regexp) int {
	total := 0
	switch n.Op {
	case syntax.OpNoMatch, syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText, syntax.OpEndLine:
		return 0
	case syntax.OpLiteral:
		if n.Flags&syntax.FoldCase != 0 {
			return utf8.UTFMax * len(n.Rune)
		}
		return len(string(n.Rune))
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return utf8.UTFMax
	case syntax.OpCapture, syntax.OpQuest, syntax.OpConcat, syntax.OpAlternate:
		for _, sub := range n.Sub {
			most := mostBytes(sub)
			switch {
			case most < 0:
				return -1
			case n.Op == syntax.OpAlternate:
				total = max(total, most)
			default:
				total += most
			}
		}
		return total
	case syntax.OpRepeat:
		if most := mostBytes(n.Sub[0]); most >= 0 && n.Max >= 0 {
			return n.Max * most
		}
	}
	return -1
}
