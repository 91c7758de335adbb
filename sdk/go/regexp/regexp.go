// Package regexp is a replacement for the standard package that is several times as fast in the sandbox, with identical results.
//
// The host runs the methods that search a string. The standard package runs all others, and the searches that the host declines
// because the text or the pattern is too large.
package regexp

import (
	"math"
	"regexp"
	"slices"
)

// maxOffsets limits the starts and ends of all matches and groups that the host returns at a time.
const maxOffsets = 256

type standard = regexp.Regexp

// Regexp has the methods of [regexp.Regexp].
type Regexp struct {
	standard
	longest bool
}

// Compile is like [regexp.Compile].
func Compile(expr string) (*Regexp, error) {
	re, err := regexp.Compile(expr)
	if err != nil {
		return nil, err
	}
	return &Regexp{standard: *re}, nil
}

// MustCompile is like [regexp.MustCompile].
func MustCompile(expr string) *Regexp { return &Regexp{standard: *regexp.MustCompile(expr)} }

// QuoteMeta is like [regexp.QuoteMeta].
func QuoteMeta(s string) string { return regexp.QuoteMeta(s) }

// Longest is like [regexp.Regexp.Longest]. The host does not run such searches.
func (re *Regexp) Longest() {
	re.longest = true
	re.standard.Longest()
}

// find returns the offsets of at most n matches, each followed by those of its groups, or false if the host declines.
func (re *Regexp) find(s string, n int) (offsets []int, ok bool) {
	if re.longest {
		return nil, false
	}
	if n < 0 || n > math.MaxInt32 {
		n = math.MaxInt32
	}
	var buffer [maxOffsets]int32
	matches := hostFind(re.String(), s, n, &buffer)
	if matches <= 0 {
		return nil, matches == 0
	}
	offsets = make([]int, matches*re.width())
	for i := range offsets {
		offsets[i] = int(buffer[i])
	}
	return offsets, true
}

func (re *Regexp) width() int { return 2 * (re.NumSubexp() + 1) }

// MatchString is like [regexp.Regexp.MatchString].
func (re *Regexp) MatchString(s string) bool {
	if match, ok := re.find(s, 1); ok {
		return match != nil
	}
	return re.standard.MatchString(s)
}

// FindStringSubmatchIndex is like [regexp.Regexp.FindStringSubmatchIndex].
func (re *Regexp) FindStringSubmatchIndex(s string) []int {
	if match, ok := re.find(s, 1); ok {
		return match
	}
	return re.standard.FindStringSubmatchIndex(s)
}

// FindStringIndex is like [regexp.Regexp.FindStringIndex].
func (re *Regexp) FindStringIndex(s string) []int { return boundsOf(s, re.FindStringSubmatchIndex(s)) }

// FindString is like [regexp.Regexp.FindString].
func (re *Regexp) FindString(s string) string { return textOf(s, re.FindStringSubmatchIndex(s)) }

// FindStringSubmatch is like [regexp.Regexp.FindStringSubmatch].
func (re *Regexp) FindStringSubmatch(s string) []string {
	return groupsOf(s, re.FindStringSubmatchIndex(s))
}

// FindAllStringSubmatchIndex is like [regexp.Regexp.FindAllStringSubmatchIndex].
func (re *Regexp) FindAllStringSubmatchIndex(s string, n int) [][]int {
	return findAll(re, s, n, func(_ string, match []int) []int { return match }, re.standard.FindAllStringSubmatchIndex)
}

// FindAllStringIndex is like [regexp.Regexp.FindAllStringIndex].
func (re *Regexp) FindAllStringIndex(s string, n int) [][]int {
	return findAll(re, s, n, boundsOf, re.standard.FindAllStringIndex)
}

// FindAllString is like [regexp.Regexp.FindAllString].
func (re *Regexp) FindAllString(s string, n int) []string {
	return findAll(re, s, n, textOf, re.standard.FindAllString)
}

// FindAllStringSubmatch is like [regexp.Regexp.FindAllStringSubmatch].
func (re *Regexp) FindAllStringSubmatch(s string, n int) [][]string {
	return findAll(re, s, n, groupsOf, re.standard.FindAllStringSubmatch)
}

func findAll[T any](re *Regexp, s string, n int, convert func(string, []int) T, inGuest func(string, int) []T) []T {
	offsets, ok := re.find(s, n)
	if !ok {
		return inGuest(s, n)
	}
	var all []T
	for match := range slices.Chunk(offsets, re.width()) {
		all = append(all, convert(s, match))
	}
	return all
}

func boundsOf(_ string, match []int) []int {
	if match == nil {
		return nil
	}
	return match[:2:2]
}

func textOf(s string, match []int) string {
	if match == nil || match[0] < 0 {
		return ""
	}
	return s[match[0]:match[1]]
}

func groupsOf(s string, match []int) []string {
	if match == nil {
		return nil
	}
	groups := make([]string, len(match)/2)
	for i := range groups {
		groups[i] = textOf(s, match[2*i:])
	}
	return groups
}

// ReplaceAllString is like [regexp.Regexp.ReplaceAllString].
func (re *Regexp) ReplaceAllString(src, repl string) string {
	if offsets, ok := re.find(src, -1); ok {
		return re.replace(src, offsets, func(to []byte, match []int) []byte { return re.ExpandString(to, repl, src, match) })
	}
	return re.standard.ReplaceAllString(src, repl)
}

// ReplaceAllLiteralString is like [regexp.Regexp.ReplaceAllLiteralString].
func (re *Regexp) ReplaceAllLiteralString(src, repl string) string {
	return re.ReplaceAllStringFunc(src, func(string) string { return repl })
}

// ReplaceAllStringFunc is like [regexp.Regexp.ReplaceAllStringFunc].
func (re *Regexp) ReplaceAllStringFunc(src string, repl func(string) string) string {
	if offsets, ok := re.find(src, -1); ok {
		return re.replace(src, offsets, func(to []byte, match []int) []byte { return append(to, repl(textOf(src, match))...) })
	}
	return re.standard.ReplaceAllStringFunc(src, repl)
}

func (re *Regexp) replace(src string, offsets []int, appendReplacement func([]byte, []int) []byte) string {
	if offsets == nil {
		return src
	}
	out, copied := make([]byte, 0, len(src)), 0
	for match := range slices.Chunk(offsets, re.width()) {
		out, copied = appendReplacement(append(out, src[copied:match[0]]...), match), match[1]
	}
	return string(append(out, src[copied:]...))
}
