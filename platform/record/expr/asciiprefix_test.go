package expr

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestCuttingAndPaddingEqualSlicesOfCharacters(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"a", "bc", "01234567", "ABCDEFGHIJKLMNOPQ", "é", "€", "😀"}
	for range 20_000 {
		var s string
		for range 1 + random.IntN(6) {
			s += pieces[random.IntN(len(pieces))]
		}
		characters := []rune(s)
		codeUnits, n := utf16.Encode(characters), len(characters)
		from, to := random.IntN(n+3), random.IntN(n+3)
		if got, want := cut(s, int64(from), int64(to)), string(characters[min(from, to, n):min(to, n)]); got != want {
			t.Fatalf("cut(%q, %d, %d) = %q, want %q", s, from, to, got, want)
		}
		if got, want := int(beyond(s)), len(codeUnits)-n; got != want {
			t.Fatalf("beyond(%q) = %d, want %d", s, got, want)
		}
		length := random.IntN(100)
		want := "x" + strings.ReplaceAll(string(utf16.Decode(slices.Repeat(codeUnits, length)[:length])), "\uFFFD", "?")
		if got := string(appendPadding([]byte("x"), s, int64(length))); got != want {
			t.Fatalf("padding %d units of %q gives %q, want %q", length, s, got, want)
		}
	}
}
