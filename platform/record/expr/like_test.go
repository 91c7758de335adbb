package expr

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestLikeWithSeveralWildcardsAgreesWithRegularExpression(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	word := func(letters string) string {
		b := make([]byte, r.IntN(6))
		for i := range b {
			b[i] = letters[r.IntN(len(letters))]
		}
		return string(b)
	}
	for range 5000 {
		pattern, s := word("ab%")+"%"+word("ab%"), word("ab")+word("ab\n")
		if got, want := containsInOrder(s, strings.Split(pattern, "%")), regexp.MustCompile(likePattern(pattern, '\\', false)).MatchString(s); got != want {
			t.Fatalf("%q LIKE %q: got %t, want %t", s, pattern, got, want)
		}
	}
}
