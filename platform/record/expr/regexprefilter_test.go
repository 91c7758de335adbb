package expr

import (
	"math/rand/v2"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"
)

// The prefilter finds the same match as package regexp.
func TestThePrefilterAgreesWithRegexp(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	letters := []string{"a", "b", "&", "id=", "é", "ß", "=", "\n", "x", "1", "\x80"}
	quick := 0
	for _, p := range []string{
		`(&|^)id=([^&]*)`, `(?:^|&)id=([^&]*)`, `id=`, `^id=(.)`, `a?id=(b+)`, `.id=$`, `[aé]{0,2}id=(x)?`, `a*id=`, `\bid=`, `(?m)^id=`, `(?i)id=`, `(é|ß)id=|x`, `.(id=)+?1`, `(?s).id=`,
	} {
		re := regexp.MustCompile(p)
		f := seek(p, re)
		if f.text != "" {
			quick++
		}
		for range 3000 {
			var s strings.Builder
			for range rng.IntN(12) {
				s.WriteString(letters[rng.IntN(len(letters))])
			}
			if got, want := f.find(s.String()), re.FindStringSubmatchIndex(s.String()); !slices.Equal(got, want) {
				t.Fatalf("%s in %q: %v, want %v", p, s.String(), got, want)
			}
		}
	}
	if quick < 7 {
		t.Errorf("only %d patterns have a text that is looked for", quick)
	}
}

func generatedPattern(r *rand.Rand, depth int) string {
	if depth == 0 {
		atoms := []string{"a", "b", "é", "(?i:A)", "(?i:É)", ".", "(?s:.)", "[^a]", "[a-b]", "", "^", "$", "(?m:$)", `\b`}
		return atoms[r.IntN(len(atoms))]
	}
	inner := generatedPattern(r, depth-1) + []string{"", "|"}[r.IntN(2)] + generatedPattern(r, r.IntN(depth))
	return []string{"(", "(?:"}[r.IntN(2)] + inner + ")" + []string{"", "", "*", "+", "?", "*?", "??", "{1,2}", "{0}"}[r.IntN(9)]
}

func TestShortSearchAgreesWithRegexp(t *testing.T) {
	r, letters, matches := rand.New(rand.NewPCG(7, 7)), []string{"a", "b", "A", "é", "\n", " ", "\x80"}, 0
	for range 2000 {
		pattern := generatedPattern(r, r.IntN(4)) + generatedPattern(r, r.IntN(2))
		re := regexp.MustCompile(pattern)
		tree, _ := syntax.Parse(pattern, syntax.Perl)
		search, err := newShortSearch(tree)
		if err != nil {
			t.Fatal(err)
		}
		for s := ""; len(s) < 12; s = letters[r.IntN(len(letters))] + s {
			got, want := search.find(s, 0), re.FindStringSubmatchIndex(s)
			if matches += truth(got != nil); got != nil && !slices.Equal(got, want) {
				t.Fatalf("%s in %q: %v, want %v", pattern, s, got, want)
			}
		}
	}
	if matches < 8000 {
		t.Errorf("only %d searches found a match", matches)
	}
}
