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

// doubleDigits is the number of significant digits that a DOUBLE preserves for every number in its normal range.
const doubleDigits = 15

// RoundsToDouble reports whether a DOUBLE would lose digits of a JSON number.
func RoundsToDouble(text []byte) bool {
	f, err := strconv.ParseFloat(string(text), 64)
	return err != nil || roundsInteger(text, f, 64) || roundsFraction(text, f)
}

// roundsFraction reports whether text has a fraction or an exponent, and digits that f, the nearest DOUBLE, lacks. The forms in
// which programs write a DOUBLE count as exact: the shortest one, and those with a fixed number of digits, such as %.17g.
func roundsFraction(text []byte, f float64) bool {
	if len(text) <= doubleDigits && math.Abs(f) > 1e-300 || !bytes.ContainsAny(text, ".eE") {
		return false
	}
	var given, stored, formatted [40]byte
	digits := significantDigits(given[:0], text)
	if len(digits) == 0 {
		return false
	}
	for _, precision := range []int{-1, len(digits) - 1} {
		if bytes.Equal(digits, significantDigits(stored[:0], strconv.AppendFloat(formatted[:0], f, 'e', precision, 64))) {
			return false
		}
	}
	return true
}

// significantDigits appends the digits of a number's mantissa, without leading and trailing zeros.
func significantDigits(dst, number []byte) []byte {
	for _, c := range number {
		if c == 'e' || c == 'E' {
			break
		}
		if c >= '1' && c <= '9' || c == '0' && len(dst) > 0 {
			dst = append(dst, c)
		}
	}
	return bytes.TrimRight(dst, "0")
}
