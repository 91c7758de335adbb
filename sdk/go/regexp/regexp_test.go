//go:build !wasip1

package regexp

import (
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

type searcher interface {
	MatchString(string) bool
	FindString(string) string
	FindStringIndex(string) []int
	FindStringSubmatch(string) []string
	FindStringSubmatchIndex(string) []int
	FindAllString(string, int) []string
	FindAllStringIndex(string, int) [][]int
	FindAllStringSubmatch(string, int) [][]string
	FindAllStringSubmatchIndex(string, int) [][]int
	ReplaceAllString(string, string) string
	ReplaceAllLiteralString(string, string) string
	ReplaceAllStringFunc(string, func(string) string) string
}

func results(re searcher, s string, n int) []any {
	return []any{
		re.MatchString(s), re.FindString(s), re.FindStringIndex(s), re.FindStringSubmatch(s), re.FindStringSubmatchIndex(s),
		re.FindAllString(s, n), re.FindAllStringIndex(s, n), re.FindAllStringSubmatch(s, n), re.FindAllStringSubmatchIndex(s, n),
		re.ReplaceAllString(s, "<$1|${name}|$0$$>"), re.ReplaceAllLiteralString(s, "$1"), re.ReplaceAllStringFunc(s, strings.ToUpper),
	}
}

func TestResultsEqualThoseOfTheStandardPackage(t *testing.T) {
	rng, served, declining := rand.New(rand.NewPCG(1, 2)), 0, hostFind
	t.Cleanup(func() { hostFind = declining })
	var plain *regexp.Regexp
	hostFind = func(_, text string, limit int, offsets *[maxOffsets]int32) int {
		if rng.IntN(4) == 0 {
			return -1
		}
		served++
		matches, to := plain.FindAllStringSubmatchIndex(text, limit), offsets[:0]
		for _, match := range matches {
			for _, offset := range match {
				to = append(to, int32(offset))
			}
		}
		return len(matches)
	}
	join := func(most int, parts ...string) (s string) {
		for range rng.IntN(most + 1) {
			s += parts[rng.IntN(len(parts))]
		}
		return s
	}
	for range 20_000 {
		pattern := join(4, "a", "b*", "a*?", "|", "(a)?", "(?P<name>b|é)", "(a){0}", "^", "$", `\b`, ".", "(?i)", "(?m)", "()")
		text, n := join(8, "a", "b", "A", "é", " ", "\n", "\xff"), rng.IntN(5)-1
		plain = regexp.MustCompile(pattern)
		re, want := MustCompile(pattern), regexp.MustCompile(pattern)
		if rng.IntN(10) == 0 {
			re.Longest()
			want.Longest()
		}
		if got, want := results(re, text, n), results(want, text, n); !reflect.DeepEqual(got, want) {
			t.Fatalf("%q in %q, at most %d:\ngot  %#v\nwant %#v", pattern, text, n, got, want)
		}
	}
	if served < 100_000 {
		t.Errorf("the host has served only %d searches", served)
	}
}
