package connector

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/duration"
)

// Options converts the string options of a WITH clause, such as '5', 'true', '10 s' and '8 mb', to
// typed values. An invalid value stays a string, which Read rejects.
func (s Spec) Options(with map[string]string) map[string]any {
	out := make(map[string]any, len(with))
	for _, option := range slices.Sorted(maps.Keys(with)) {
		text := with[option]
		f, _ := s.Field(option)
		out[option] = text
		if f == nil {
			continue
		}
		switch f.Type {
		case Flag:
			if b, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(text))); err == nil {
				out[option] = b
			}
		case Number:
			if n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 53); err == nil {
				out[option] = n
			}
		case Duration:
			if d, ok := parseDuration(text); ok {
				out[option] = d.String()
			}
		}
	}
	return s.Settle(out)
}

// split separates a number from the unit that follows it.
func split(text string) (number float64, unit string, ok bool) {
	text = strings.TrimSpace(text)
	at := strings.IndexFunc(text, func(r rune) bool { return (r < '0' || r > '9') && r != '.' })
	if at < 0 {
		at = len(text)
	}
	number, err := strconv.ParseFloat(text[:at], 64)
	return number, strings.ToLower(strings.TrimSpace(text[at:])), err == nil
}

// units are Flink's duration units, where they differ from Go's.
var units = map[string]time.Duration{
	"d": 24 * time.Hour, "day": 24 * time.Hour, "h": time.Hour, "hour": time.Hour, "m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"s": time.Second, "sec": time.Second, "second": time.Second, "": time.Millisecond, "ms": time.Millisecond, "milli": time.Millisecond,
	"millisecond": time.Millisecond, "us": time.Microsecond, "µs": time.Microsecond, "micro": time.Microsecond, "microsecond": time.Microsecond,
	"ns": time.Nanosecond, "nano": time.Nanosecond, "nanosecond": time.Nanosecond,
}

func parseDuration(text string) (time.Duration, bool) {
	if d, err := duration.Parse(strings.TrimSpace(text)); err == nil {
		return d, d >= 0
	}
	n, unit, ok := split(text)
	per, known := units[unit]
	if !known {
		per, known = units[strings.TrimSuffix(unit, "s")]
	}
	if d := n * float64(per); ok && known && d < 1<<62 {
		return time.Duration(d), true
	}
	return 0, false
}

// sizes are powers of 1024, as in Flink, regardless of the unit's spelling.
var sizes = map[string]float64{
	"": 1, "b": 1, "bytes": 1, "k": 1 << 10, "kb": 1 << 10, "kib": 1 << 10, "m": 1 << 20, "mb": 1 << 20, "mib": 1 << 20, "g": 1 << 30, "gb": 1 << 30, "gib": 1 << 30,
}

func parseSize(text string) (int64, bool) {
	n, unit, ok := split(text)
	per, known := sizes[unit]
	if bytes := n * per; ok && known && bytes <= 1<<53 {
		return int64(bytes), true
	}
	return 0, false
}
