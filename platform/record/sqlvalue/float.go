package sqlvalue

import (
	"cmp"
	"math"
)

// CanonicalFloat returns 0.0 for -0.0, the same NaN for every NaN, and otherwise v.
func CanonicalFloat(v float64) float64 {
	switch {
	case v == 0:
		return 0
	case v != v:
		return math.NaN()
	}
	return v
}

// CompareFloats is Compare for floating-point numbers.
func CompareFloats(a, b float64) int {
	return cmp.Compare(-b, -a) // cmp.Compare treats NaN as the least value
}

// OrderedFloat maps floating-point numbers to integers with the order of CompareFloats. Accumulators store the result.
func OrderedFloat(v float64) int64 {
	switch {
	case v == 0:
		return 0
	case v != v:
		return math.MaxInt64
	}
	b := int64(math.Float64bits(v))
	return b ^ int64(uint64(b>>63)>>1)
}

// FromOrderedFloat returns the canonical number for a result of OrderedFloat.
func FromOrderedFloat(v int64) float64 {
	if v == math.MaxInt64 {
		return math.NaN()
	}
	return math.Float64frombits(uint64(v ^ int64(uint64(v>>63)>>1)))
}
