package faker

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// maxValueRunes is the maximum length of the text that one directive generates.
	maxValueRunes = 10_000
	// openRepeats is the number of repetitions that *, + and {n,} add at most.
	openRepeats = 10
)

// regexify generates strings that match a regular expression.
func regexify(args []string) (producer, error) {
	if len(args) != 1 {
		return nil, errors.New("expected one argument, which must be a regular expression")
	}
	re, err := syntax.Parse(separateAlternatives(args[0]), syntax.Perl)
	if err != nil {
		return nil, fmt.Errorf("invalid regular expression %q", args[0])
	}
	p, longest := matching(re)
	if longest > maxValueRunes {
		return nil, fmt.Errorf("the strings generated from the regular expression could exceed the limit of %d characters", maxValueRunes)
	}
	return p, nil
}

// separateAlternatives starts each alternative but the first with an empty group. The parser would otherwise merge common
// prefixes, and the alternatives would not be equally likely.
func separateAlternatives(pattern string) string {
	var out strings.Builder
	escaped, inClass := false, false
	for _, c := range pattern {
		out.WriteRune(c)
		switch {
		case escaped:
			escaped = false
		case c == '\\':
			escaped = true
		case c == '[' || c == ']':
			inClass = c == '['
		case c == '|' && !inClass:
			out.WriteString("()")
		}
	}
	return out.String()
}

// matching returns a producer for a regular expression, and a bound on the length of its output and on its work.
func matching(re *syntax.Regexp) (p producer, longest int) {
	subs, sum := make([]producer, len(re.Sub)), 0
	for i, sub := range re.Sub {
		var n int
		subs[i], n = matching(sub)
		longest, sum = max(longest, n), min(sum+n, maxValueRunes+1)
	}
	least, most := re.Min, re.Max
	switch re.Op {
	case syntax.OpLiteral:
		return literal(string(re.Rune)), len(re.Rune)
	case syntax.OpCharClass:
		return characterOf(re.Rune), 1
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return characterOf([]rune("09AZaz")), 1
	case syntax.OpAlternate:
		return oneOf(subs), longest
	case syntax.OpStar:
		least, most = 0, -1
	case syntax.OpPlus:
		least, most = 1, -1
	case syntax.OpQuest:
		least, most = 0, 1
	case syntax.OpRepeat:
	default: // groups, concatenations and anchors
		return sequence(subs), sum
	}
	if most < 0 {
		most = least + openRepeats
	}
	return func(d *draw) {
		for range least + d.IntN(most-least+1) {
			subs[0](d)
		}
	}, min(max(longest, 1)*most, maxValueRunes+1)
}

// characterOf generates a character of a class, which is a list of inclusive ranges. A negated class is limited to
// printable ASCII.
func characterOf(ranges []rune) producer {
	negated := len(ranges) > 0 && ranges[len(ranges)-1] == unicode.MaxRune
	var members []rune
	for r := range slices.Chunk(ranges, 2) {
		from, to := r[0], r[1]
		if negated {
			from, to = max(from, ' '), min(to, '~')
		}
		for c := from; c <= to && len(members) < maxValueRunes; c++ {
			members = append(members, c)
		}
	}
	if len(members) == 0 {
		return literal("")
	}
	return func(d *draw) { d.text = utf8.AppendRune(d.text, members[d.IntN(len(members))]) }
}
