package expr

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// compiledPattern caches the last pattern of a call.
type compiledPattern struct {
	pattern, option string
	re              *regexp.Regexp
	reversed        *regexp.Regexp // re with its alternatives in reverse order; compiled on demand
}

// pgPatterns are LIKE and the regular expression operators and functions.
func pgPatterns() map[string]pgFunction {
	return map[string]pgFunction{
		"LIKE": pgLike("", false), "ILIKE": pgLike("i", false), "SIMILAR TO": pgLike("", true),
		"~": pgMatch(2, ""), "~*": pgMatch(2, "i"), "REGEXP_LIKE": pgMatch(3, ""),
		"REGEXP_REPLACE": {least: 3, most: 4, bind: signature(text, text), run: pgRegexpReplace},
		"REGEXP_COUNT":   pgSearch(integer, maxMatches+1, func(_ string, matches [][]int) Constant { return Constant{Int: int64(len(matches))} }),
		"REGEXP_INSTR": pgSearch(integer, 1, func(s string, matches [][]int) Constant {
			if matches == nil {
				return Constant{}
			}
			return Constant{Int: int64(runes(s[:matches[0][0]])) + 1}
		}),
		"REGEXP_SUBSTR": pgSearch(text, 1, func(s string, matches [][]int) Constant {
			if matches == nil {
				return Constant{Null: true}
			}
			return Constant{Text: s[matches[0][0]:matches[0][1]]}
		}),
	}
}

// pgSearch defines a function of the first matches of a pattern in a string.
func pgSearch(result sqltype.Type, limit int, f func(s string, matches [][]int) Constant) pgFunction {
	return pgFunction{least: 2, most: 2, bind: signature(result, text), run: func(c *pgCall, a []Constant) (Constant, error) {
		re, err := c.regexp(a[1].Text, "")
		if err != nil {
			return Constant{}, err
		}
		if limit > 1 && re.MatchString("") { // Go skips an empty match that follows a match
			return Constant{}, errors.New("counting is not supported with a pattern that matches the empty string")
		}
		matches := re.FindAllStringIndex(a[0].Text, limit)
		if len(matches) > maxMatches {
			return Constant{}, errMatches
		}
		return f(a[0].Text, matches), nil
	}}
}

// compile returns the regular expression for a pattern and its option. It calls translate only
// if they differ from those of the previous row.
func (c *pgCall) compile(pattern, option string, translate func() (string, error)) (*regexp.Regexp, error) {
	if last := &c.pattern; last.re != nil && last.pattern == pattern && last.option == option {
		return last.re, nil
	}
	source, err := translate()
	if err != nil {
		return nil, err
	}
	re, err := regexp.Compile(source)
	if err != nil {
		return nil, fmt.Errorf("invalid or unsupported regular expression: %w", err)
	}
	re.Longest() // as POSIX requires
	c.pattern = compiledPattern{strings.Clone(pattern), strings.Clone(option), re, nil}
	return re, nil
}

// pgLike is LIKE, ILIKE or, with similar, SIMILAR TO.
func pgLike(flags string, similar bool) pgFunction {
	return pgFunction{least: 2, most: 3, bind: signature(boolean, text), run: func(c *pgCall, a []Constant) (Constant, error) {
		pattern, escape := a[1].Text, `\`
		if len(a) == 3 {
			escape = a[2].Text
		}
		re, err := c.compile(pattern, escape, func() (string, error) {
			source, err := likeSource(pattern, escape, similar)
			return "(?s" + flags + ")^(?:" + source + ")$", err
		})
		return Constant{Int: int64(truth(err == nil && re.MatchString(a[0].Text)))}, err
	}}
}

// likeSource translates a pattern into a regular expression.
func likeSource(pattern, escape string, similar bool) (string, error) {
	if runes(escape) > 1 {
		return "", errors.New("invalid escape string: it must be empty or one character")
	}
	var b strings.Builder
	escaped, inClass := false, false
	for _, r := range pattern {
		switch {
		case escaped && similar && (unicode.IsLetter(r) || unicode.IsDigit(r) || r == '"'), inClass && r == '[':
			return "", fmt.Errorf("the pattern %q uses an unsupported construct", clipped(pattern))
		case escaped:
			b.WriteString(regexp.QuoteMeta(string(r)))
			escaped = false
		case string(r) == escape:
			escaped = true
		case inClass && r != '\\', similar && strings.ContainsRune("|*+?{}()[]", r):
			b.WriteRune(r)
			inClass = r == '[' || inClass && r != ']'
		case r == '%':
			b.WriteString(".*")
		case r == '_':
			b.WriteByte('.')
		default:
			b.WriteString(regexp.QuoteMeta(string(r)))
		}
	}
	if escaped {
		return "", errors.New("the pattern must not end with the escape character")
	}
	return b.String(), nil
}

// foreignSyntax matches the constructs that Go accepts with another meaning than PostgreSQL:
// most letter escapes, non-greedy quantifiers, embedded options and collating elements.
var foreignSyntax = lazyregexp.New(`^(?:[^\\]|\\.)*?(?:\\[^dDsSwWnrtA[:punct:] ]|[*+?}]\?|\(\?[^:]|\[\[[.=]|\{,)`)

func (c *pgCall) regexp(pattern, flags string) (*regexp.Regexp, error) {
	return c.compile(pattern, flags, func() (string, error) {
		if strings.Trim(flags, "i") != "" {
			return "", fmt.Errorf("regular expression flags %q are not supported", clipped(flags))
		}
		if foreignSyntax.MatchString(strings.ReplaceAll(pattern, "\n", " ")) {
			return "", fmt.Errorf("the regular expression %q uses an unsupported construct", clipped(pattern))
		}
		return "(?s" + flags + ")" + pattern, nil
	})
}

func pgMatch(most int, flags string) pgFunction {
	return pgFunction{least: 2, most: most, bind: signature(boolean, text), run: func(c *pgCall, a []Constant) (Constant, error) {
		all := flags
		if len(a) == 3 {
			all = a[2].Text
		}
		re, err := c.regexp(a[1].Text, all)
		return Constant{Int: int64(truth(err == nil && re.MatchString(a[0].Text)))}, err
	}}
}

func pgRegexpReplace(c *pgCall, a []Constant) (Constant, error) {
	s, replacement, flags, limit := a[0].Text, a[2].Text, "", 1
	if len(a) == 4 {
		if flags = strings.ReplaceAll(a[3].Text, "g", ""); flags != a[3].Text {
			limit = maxMatches + 1
		}
	}
	re, err := c.regexp(a[1].Text, flags)
	if err != nil {
		return Constant{}, err
	}
	if limit > 1 && re.MatchString("") { // Go skips an empty match that follows a match
		return Constant{}, errors.New("the g flag is not supported with a pattern that matches the empty string")
	}
	var b strings.Builder
	done := 0
	matches := re.FindAllStringSubmatchIndex(s, limit)
	if len(matches) > maxMatches {
		return Constant{}, errMatches
	}
	if strings.Contains(a[1].Text, "|") && groupReference.MatchString(replacement) {
		if err := c.pattern.checkGroups(s, matches); err != nil {
			return Constant{}, err
		}
	}
	for _, match := range matches {
		b.WriteString(s[done:match[0]])
		expandGroups(&b, replacement, s, match)
		if done = match[1]; b.Len() > MaxTextBytes {
			return Constant{}, errTextLength
		}
	}
	return Constant{Text: b.String() + s[done:]}, nil
}

var groupReference = lazyregexp.New(`\\[1-9]`)

// checkGroups fails if the groups of the matches depend on the order of alternatives. Go prefers the first alternative,
// and PostgreSQL the longest.
func (p *compiledPattern) checkGroups(s string, matches [][]int) error {
	if p.reversed == nil {
		tree, err := syntax.Parse(p.re.String(), syntax.Perl)
		if err != nil {
			return err
		}
		reverseAlternatives(tree)
		if p.reversed, err = regexp.Compile(tree.String()); err != nil {
			return err
		}
		p.reversed.Longest()
	}
	if !slices.EqualFunc(matches, p.reversed.FindAllStringSubmatchIndex(s, len(matches)), slices.Equal) {
		return fmt.Errorf("the groups of the regular expression %q are ambiguous; make its alternatives mutually exclusive", clipped(p.pattern))
	}
	return nil
}

func reverseAlternatives(re *syntax.Regexp) {
	if re.Op == syntax.OpAlternate {
		slices.Reverse(re.Sub)
	}
	for _, sub := range re.Sub {
		reverseAlternatives(sub)
	}
}

// expandGroups writes a replacement in which \1 to \9 are groups and \& is the whole match.
func expandGroups(b *strings.Builder, replacement, s string, match []int) {
	for i := 0; i < len(replacement); i++ {
		if replacement[i] != '\\' || i+1 == len(replacement) {
			b.WriteByte(replacement[i])
			continue
		}
		switch group := strings.IndexByte("&123456789", replacement[i+1]); {
		case group >= 0:
			if i++; 2*group < len(match) && match[2*group] >= 0 {
				b.WriteString(s[match[2*group]:match[2*group+1]])
			}
		case replacement[i+1] == '\\':
			i++
			fallthrough
		default:
			b.WriteByte('\\')
		}
	}
}
