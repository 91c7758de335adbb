package javaregexp

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Package regexp cannot search these strings, because its $ and \b have another meaning in them.
func TestAnchoredSearchesInLongStringsAreLinear(t *testing.T) {
	const n = 100_000
	for _, c := range []struct {
		pattern, text string
		want          []int
	}{
		{`(\w+)x$`, strings.Repeat("a", n) + " bx\n", []int{n + 1, n + 3, n + 1, n + 2}},
		{`.*z\b`, strings.Repeat("é", n), nil},
		{`(a+)+$`, strings.Repeat("a", n) + "!\n", nil},
	} {
		re, err := Compile(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := re.Find(c.text, 0); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, %v; want %v", c.pattern, got, err, c.want)
		}
	}
}

func TestALinearSearchFindsWhatBacktrackingFinds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	join := func(n int, parts ...string) (s string) {
		for range n {
			s += parts[random.IntN(len(parts))]
		}
		return s
	}
	for range 5000 {
		pattern := join(1+random.IntN(4), "a", "b*", "(a|ab)", "(a+|b)+", ".*?", "(é?b){1,3}", `\b`, "$", `\s`, "(.)*")
		re, err := Compile(pattern)
		if err != nil {
			t.Fatal(err)
		}
		text := join(random.IntN(9), "a", "b", "é", " ", "\n")
		from := random.IntN(len(text) + 1)
		want, _ := re.find(text, from, nil)
		if got, err := re.find(text, from, re.newVisited(len(text)-from)); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s in %q from %d: got %v, %v; want %v", pattern, text, from, got, err, want)
		}
	}
}
