// Package duration parses the durations of flags, pipeline files, SQL settings and connector options.
package duration

import (
	"fmt"
	"math"
	"strings"
	"time"
)

const (
	hoursPerDay = 24
	digits      = "0123456789."
)

// units maps Flink's and Go's unit names, in the singular, to Go's.
var units = map[string]string{
	"d": "d", "day": "d", "h": "h", "hour": "h", "m": "m", "min": "m", "minute": "m", "s": "s", "sec": "s", "second": "s",
	"ms": "ms", "milli": "ms", "millisecond": "ms", "us": "us", "µs": "us", "μs": "us", "micro": "us", "microsecond": "us",
	"ns": "ns", "nano": "ns", "nanosecond": "ns",
}

// Parse accepts a sum of numbers with units, as in 1d12h, 1.5 min or 1 hour 30 minutes. A day is 24 hours, and must come first.
// Units are lowercase, because 1M could mean a month.
func Parse(text string) (time.Duration, error) {
	rest := strings.ReplaceAll(strings.TrimSpace(text), " ", "")
	rest, negative := strings.CutPrefix(rest, "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	if rest == "0" {
		return 0, nil
	}
	var sum time.Duration
	for first := true; first || rest != ""; first = false {
		d, after, ok := cutTerm(rest, first)
		if !ok || d > math.MaxInt64-sum {
			return 0, fmt.Errorf("invalid duration %q", text)
		}
		sum, rest = sum+d, after
	}
	if negative {
		return -sum, nil
	}
	return sum, nil
}

// cutTerm parses the first number and its unit.
func cutTerm(text string, allowDays bool) (d time.Duration, rest string, ok bool) {
	name := strings.TrimLeft(text, digits)
	number := text[:len(text)-len(name)]
	if end := strings.IndexAny(name, digits); end >= 0 {
		name, rest = name[:end], name[end:]
	}
	unit, ok := units[name]
	if !ok {
		unit, ok = units[strings.TrimSuffix(name, "s")]
	}
	factor := time.Duration(1)
	if unit == "d" && allowDays {
		unit, factor = "h", hoursPerDay
	}
	d, err := time.ParseDuration(number + unit)
	return d * factor, rest, ok && err == nil && d <= math.MaxInt64/factor //nolint:durationcheck // factor has no unit
}

// ParseSQL is Parse with Flink's conventions: the case of a unit is ignored, and a number without one is in milliseconds. It
// reports whether the duration is valid and not negative.
func ParseSQL(text string) (time.Duration, bool) {
	text = strings.ToLower(strings.TrimSpace(text))
	if strings.TrimLeft(text, "+ "+digits) == "" {
		text += "ms"
	}
	d, err := Parse(text)
	return d, err == nil && d >= 0
}
