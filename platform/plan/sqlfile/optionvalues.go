package sqlfile

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// durationUnits are Flink's duration units. A number without a unit is in milliseconds.
var durationUnits = map[string]time.Duration{
	"d": 24 * time.Hour, "day": 24 * time.Hour, "days": 24 * time.Hour,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"": time.Millisecond, "ms": time.Millisecond, "milli": time.Millisecond, "millis": time.Millisecond,
	"millisecond": time.Millisecond, "milliseconds": time.Millisecond,
}

// span parses a duration in Flink's syntax or in Go's.
func span(v string) (time.Duration, bool) {
	v = strings.ToLower(strings.ReplaceAll(strings.TrimSpace(v), " ", ""))
	number := strings.TrimRight(v, "abcdefghijklmnopqrstuvwxyz")
	label := v[len(number):]
	unit := durationUnits[label]
	if n, err := strconv.ParseInt(number, 10, 64); err == nil && unit > 0 {
		return time.Duration(n) * unit, n >= 0 && n <= math.MaxInt64/int64(unit)
	}
	switch unit { // in a fraction or a sum, such as 1.5 min or 1 h 30 min
	case time.Hour:
		label = "h"
	case time.Minute:
		label = "m"
	case time.Second:
		label = "s"
	default:
	}
	d, err := time.ParseDuration(number + label)
	return d, err == nil && d >= 0
}

// ParseDuration parses a duration in the syntax of SQL settings, and reports whether it is valid.
func ParseDuration(v string) (time.Duration, bool) { return span(v) }

// wholeHourOffset matches a time zone such as GMT+08:00.
var wholeHourOffset = lazyregexp.New(`^GMT([+-])0?(\d{1,2}):00$`)

// zoneName returns the IANA name of a whole-hour offset, and any other name unchanged. The sign of an Etc zone
// is the opposite of its offset.
func zoneName(v string) string {
	m := wholeHourOffset.FindStringSubmatch(v)
	if m == nil {
		return v
	}
	name := "Etc/GMT" + map[string]string{"+": "-", "-": "+"}[m[1]] + m[2]
	if _, err := time.LoadLocation(name); err != nil {
		return v
	}
	return name
}

// pipelineName returns the name for the value of pipeline.name. Flink's job names often contain spaces.
func pipelineName(v string) string { return strings.Join(strings.Fields(v), "-") }
