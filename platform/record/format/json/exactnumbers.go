package json

import (
	"bytes"
	"math"
	"strconv"
)

// roundsInteger reports whether text is an integer that differs from f, the nearest float with the given number of bits.
// The shortest form of f also counts as exact, because JavaScript and Go write floats below 1e21 without an exponent.
func roundsInteger(text []byte, f float64, bits int) bool {
	limit := float64(1 << 53)
	if bits == 32 {
		limit = 1 << 24
	}
	if math.Abs(f) < limit || bytes.ContainsAny(text, ".eEIN") {
		return false
	}
	var digits [32]byte
	return !bytes.Equal(text, strconv.AppendFloat(digits[:0], f, 'f', 0, bits)) && !bytes.Equal(text, strconv.AppendFloat(digits[:0], f, 'f', -1, bits))
}
