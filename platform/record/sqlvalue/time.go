package sqlvalue

import "math"

// Times are in microseconds and dates are in days, both since the Unix epoch.
const (
	MicrosPerMilli  = 1000
	MicrosPerSecond = 1000 * MicrosPerMilli
	MicrosPerDay    = 86_400 * MicrosPerSecond
)

// FloorDiv returns the number of the interval of a positive length that contains v, such as the day of a time.
func FloorDiv[T int | int64](v, unit T) T {
	q := v / unit
	if v%unit < 0 {
		q--
	}
	return q
}

// FloorMod returns the offset of v in that interval, such as the time of day.
func FloorMod(v, unit int64) int64 {
	rest := v % unit
	if rest < 0 {
		rest += unit
	}
	return rest
}

// Floor returns the start of that interval.
func Floor(v, unit int64) int64 { return v - FloorMod(v, unit) }

var precisionUnits = [...]int64{1_000_000, 100_000, 10_000, 1000, 100, 10, 1}

// PrecisionUnit returns the microseconds that the last digit of a time with a precision represents.
func PrecisionUnit(precision int) int64 {
	return precisionUnits[min(max(precision, 0), len(precisionUnits)-1)]
}

// FloorTime drops the digits of a time that exceed a precision.
func FloorTime(micros int64, precision int) int64 { return Floor(micros, PrecisionUnit(precision)) }

// Micros converts a count of a positive unit to microseconds. It reports whether the result fits.
func Micros(count, unit int64) (int64, bool) {
	return count * unit, count <= math.MaxInt64/unit && count >= math.MinInt64/unit
}
