package expr

import (
	"math"
	"strconv"
	"strings"
)

// javaDouble formats a DOUBLE as Flink does: always with a point, and with an exponent from 10^7 on and below 10^-3.
func javaDouble(v float64) string { return string(appendReal(nil, v, 64)) }

func appendReal(dst []byte, v float64, bits int) []byte {
	switch {
	case math.IsNaN(v):
		return append(dst, "NaN"...)
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...)
	}
	if size := math.Abs(v); size == 0 || size >= 1e-3 && size < 1e7 {
		start := len(dst)
		dst = strconv.AppendFloat(dst, v, 'f', -1, bits)
		if !strings.Contains(view(dst[start:]), ".") {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	text := strconv.FormatFloat(v, 'e', -1, bits)
	mantissa, exponent, _ := strings.Cut(text, "e")
	dst = append(dst, mantissa...)
	if !strings.Contains(mantissa, ".") {
		dst = append(dst, ".0"...)
	}
	n, _ := strconv.Atoi(exponent) // formatted just above
	return strconv.AppendInt(append(dst, 'E'), int64(n), 10)
}

// parseWhole parses an integer as CAST does. It ignores surrounding spaces and a fraction, and rejects an exponent.
func parseWhole(s string) (int64, bool) {
	s = strings.TrimSpace(s)
	whole, fraction, point := strings.Cut(s, ".")
	if point && (strings.Trim(fraction, "0123456789") != "" || whole == "" && fraction == "") {
		return 0, false
	}
	if point && strings.Trim(whole, "+-") == "" {
		return 0, fraction != ""
	}
	v, err := strconv.ParseInt(whole, 10, 64)
	return v, err == nil
}

func parseReal(s string, bits int) (float64, bool) {
	s = strings.TrimSpace(s)
	switch s {
	case "NaN":
		return math.NaN(), true
	case "Infinity", "+Infinity":
		return math.Inf(1), true
	case "-Infinity":
		return math.Inf(-1), true
	}
	hexadecimal := strings.Contains(strings.ToLower(s), "0x")
	if !hexadecimal || strings.ContainsAny(s, "pP") {
		s = strings.TrimRight(s, "fFdD") // Java's type suffix
	}
	if strings.ContainsAny(s, "nNiI_") || s == "" { // Go accepts more forms
		return 0, false
	}
	v, err := strconv.ParseFloat(s, bits)
	return v, err == nil || math.IsInf(v, 0)
}

func parseBoolean(s string) (value, ok bool) {
	switch strings.ToLower(s) {
	case "true", "t", "yes", "y", "1":
		return true, true
	case "false", "f", "no", "n", "0":
		return false, true
	}
	return false, false
}
