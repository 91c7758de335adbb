package expr

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestOccurrencesEqualAListOfAllMatches(t *testing.T) {
	random, alphabet := rand.New(rand.NewPCG(1, 2)), []rune("aaaé😀")
	word := func(length int) (w []rune) {
		for range length {
			w = append(w, alphabet[random.IntN(len(alphabet))])
		}
		return w
	}
	for range 20_000 {
		s, part, from, nth := word(random.IntN(20)), string(word(1+random.IntN(2))), random.IntN(45)-22, random.IntN(4)
		var matches []int64
		for i := range s {
			if (from > 0 && i+1 >= from || from < 0 && i <= len(s)+from) && strings.HasPrefix(string(s[i:]), part) {
				matches = append(matches, int64(i+1))
			}
		}
		if from < 0 {
			slices.Reverse(matches)
		}
		var want int64
		if nth >= 1 && nth <= len(matches) {
			want = matches[nth-1]
		}
		if got := occurring(string(s), part, int64(from), int64(nth)); got != want {
			t.Fatalf("INSTR(%q, %q, %d, %d) = %d, want %d", string(s), part, from, nth, got, want)
		}
	}
}
