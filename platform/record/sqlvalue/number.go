package sqlvalue

import (
	"math"
	"strconv"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Problem is the reason why a value cannot be converted, as the predicate of a sentence. It is empty after a success.
type Problem string

// The problems of numbers.
const (
	NotANumber Problem = "is not a number"
	TooLarge   Problem = "is out of range"
	Inexact    Problem = "has more fractional digits than the column"
)

// WrapInt returns the low bits of v that an integer type stores, with their sign. Other kinds store all 64 bits.
func WrapInt(v int64, k sqltype.Kind) int64 {
	switch k {
	case sqltype.TinyInt:
		return int64(int8(v))
	case sqltype.SmallInt:
		return int64(int16(v))
	case sqltype.Int:
		return int64(int32(v))
	}
	return v
}

// FitsInt reports whether an integer type can store v.
func FitsInt(v int64, k sqltype.Kind) bool { return WrapInt(v, k) == v }

// SaturateFloat returns the integer part of v, limited to the range of BIGINT or INT, or 0 for NaN. As in Java, a
// narrower type receives the low bits of the INT.
func SaturateFloat(v float64, k sqltype.Kind) int64 {
	switch {
	case v != v:
		return 0
	case k != sqltype.BigInt:
		return WrapInt(int64(max(math.MinInt32, min(math.MaxInt32, v))), k)
	case v >= math.MaxInt64:
		return math.MaxInt64
	}
	return int64(max(math.MinInt64, v))
}

// RoundFloat returns the unscaled decimal that is nearest to the shortest text of v, as Java's BigDecimal.valueOf does.
func RoundFloat(v float64, precision, scale int) (int128.Int, Problem) {
	var text [32]byte
	return RoundDecimal(strconv.AppendFloat(text[:0], v, 'e', -1, 64), precision, scale)
}

// RoundToScale converts an unscaled decimal to a type. It reports whether the rounded value fits.
func RoundToScale(v int128.Int, from, precision, scale int) (int128.Int, bool) {
	v, ok := v.Rescale(from, scale)
	return v, ok && v.Fits(precision)
}

// Rescale converts an unscaled decimal to a type exactly.
func Rescale(v int128.Int, from, precision, scale int) (int128.Int, Problem) {
	out, ok := v, true
	if scale != from {
		out, ok = v.Rescale(from, scale)
	}
	if scale < from {
		if back, fits := out.Rescale(scale, from); !fits || back != v {
			return out, Inexact
		}
	}
	if !ok || !out.Fits(precision) {
		return out, TooLarge
	}
	return out, ""
}
