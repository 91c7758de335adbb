package ordering

import "math"

// OfFloat maps floats to integers of the same order: -0 is 0, there is one
// NaN, and it is greater than everything, as in keys.
func OfFloat(f float64) int64 {
	switch {
	case f == 0:
		return 0
	case f != f:
		return math.MaxInt64
	}
	b := int64(math.Float64bits(f))
	return b ^ int64(uint64(b>>63)>>1)
}

// FloatOf is the inverse of OfFloat.
func FloatOf(v int64) float64 {
	if v == math.MaxInt64 {
		return math.NaN()
	}
	return math.Float64frombits(uint64(v ^ int64(uint64(v>>63)>>1)))
}
