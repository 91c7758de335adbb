// Package bytesize parses the sizes of flags and connector options.
package bytesize

import (
	"math"
	"strconv"
	"strings"
)

// shifts contains the binary logarithm of each unit. As in Flink, units are powers of 1024 regardless of their spelling.
var shifts = map[string]int{
	"": 0, "b": 0, "bytes": 0, "k": 10, "kb": 10, "kib": 10, "m": 20, "mb": 20, "mib": 20, "g": 30, "gb": 30, "gib": 30, "t": 40, "tb": 40, "tib": 40,
}

// Parse returns the bytes of a size such as 4096, 64KiB or 1.5 gb, and reports whether it is valid.
func Parse(text string) (int64, bool) {
	text = strings.TrimSpace(text)
	unit := strings.TrimLeft(text, "0123456789.")
	number := text[:len(text)-len(unit)]
	shift, known := shifts[strings.ToLower(strings.TrimSpace(unit))]
	if n, err := strconv.ParseInt(number, 10, 64); err == nil { // a float would round large integers
		return n << shift, known && n <= math.MaxInt64>>shift
	}
	n, err := strconv.ParseFloat(number, 64)
	n = math.Ldexp(n, shift)
	return int64(n), known && err == nil && n < math.MaxInt64
}
