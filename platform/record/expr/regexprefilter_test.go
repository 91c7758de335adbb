package expr

import (
	"math/rand/v2"
	"regexp"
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
