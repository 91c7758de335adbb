package json

import (
	"bytes"
	"strconv"
	"testing"
)

func TestPlainPrefixStopsAtEverySpecialByteInEveryPosition(t *testing.T) {
	for size := range 50 {
		text := bytes.Repeat([]byte{'a'}, size+1)[:size] // the byte after the end must not count
		if got := plainPrefix(text); got != size {
			t.Fatalf("%d plain bytes: got %d", size, got)
		}
		for at := range size {
			for c := range 256 {
				want := size
				if c < ' ' || c > 0x7f || c == '"' || c == '\\' {
					want = at
				}
				text[at] = byte(c)
				if got, portable := plainPrefix(text), plainWords(text); got != want || portable != want {
					t.Fatalf("%q: got %d and %d, want %d", text, got, portable, want)
				}
			}
			text[at] = 'a'
		}
	}
}

func TestLeadingDigitsAgreeWithStrconv(t *testing.T) {
	const digits = "9807162534099999999"
	for n := range len(digits) + 1 {
		want, _ := strconv.ParseUint(digits[:n], 10, 64)
		for c := range 256 {
			if c >= '0' && c <= '9' {
				continue
			}
			for _, rest := range []string{"", string([]byte{byte(c)}), string([]byte{byte(c)}) + "12345678"} {
				if got, count := leadingDigits([]byte(digits[:n] + rest)); got != want || count != n {
					t.Fatalf("%q: got %d with %d digits, want %d with %d", digits[:n]+rest, got, count, want, n)
				}
			}
		}
	}
}
