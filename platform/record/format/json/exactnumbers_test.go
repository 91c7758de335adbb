package json

import (
	"strconv"
	"testing"
)

func TestRoundsInteger(t *testing.T) {
	for _, c := range []struct {
		text string
		bits int
		want bool
	}{
		{"9007199254740992", 64, false}, {"9007199254740993", 64, true}, {"-9007199254740993", 64, true}, {"9007199254740994", 64, false},
		{"1152921504606846976", 64, false}, {"1152921504606847000", 64, false}, {"1152921504606847001", 64, true},
		{"16777216", 32, false}, {"16777217", 32, true}, {"16777217", 64, false},
		{"9007199254740993.5", 64, false}, {"1e300", 64, false}, {"-Infinity", 64, false}, {"NaN", 64, false}, {"-0", 64, false},
	} {
		f, err := strconv.ParseFloat(c.text, c.bits)
		if got := roundsInteger([]byte(c.text), f, c.bits); err != nil || got != c.want {
			t.Errorf("%+v: got %v and %v", c, got, err)
		}
	}
}
