package expr

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Times are in microseconds and dates are in days, both since the Unix epoch.
const (
	microsPerMilli  = sqlvalue.MicrosPerMilli
	microsPerSecond = sqlvalue.MicrosPerSecond
	microsPerDay    = sqlvalue.MicrosPerDay
)

// wallClock returns the calendar fields of a time in microseconds, regardless of its zone.
func wallClock(micros int64) time.Time { return time.UnixMicro(micros).UTC() }

// offset returns a zone's offset from UTC at an instant.
func offset(zone *time.Location, micros int64) int64 {
	_, seconds := time.UnixMicro(micros).In(zone).Zone()
	return int64(seconds) * microsPerSecond
}

// toLocal returns the local time of an instant.
func toLocal(zone *time.Location, instant int64) int64 { return instant + offset(zone, instant) }

// toInstant returns the instant of a local time. A skipped time moves forward by the gap, and an ambiguous time is the
// earlier one.
func toInstant(zone *time.Location, wall int64) int64 {
	before, after := offset(zone, wall-microsPerDay), offset(zone, wall+microsPerDay)
	if first := wall - before; offset(zone, first) == before {
		return first
	}
	if second := wall - after; offset(zone, second) == after {
		return second
	}
	return wall - before
}

func appendDate(dst []byte, days int64) []byte {
	return wallClock(days*microsPerDay).AppendFormat(dst, time.DateOnly)
}

// appendClock writes the time of day with as many decimals as the type has.
func appendClock(dst []byte, micros int64, precision int) []byte {
	t := wallClock(micros)
	dst = t.AppendFormat(dst, time.TimeOnly)
	if precision == 0 {
		return dst
	}
	fraction := strconv.Itoa(t.Nanosecond()/1000 + microsPerSecond)[1:]
	return append(append(dst, '.'), fraction[:min(precision, len(fraction))]...)
}

func appendTimestamp(dst []byte, micros int64, precision int) []byte {
	dst = append(appendDate(dst, sqlvalue.FloorDiv(micros, microsPerDay)), ' ')
	return appendClock(dst, sqlvalue.FloorMod(micros, microsPerDay), precision)
}

// digitsOf reads a part of a date or time of 1 to most digits.
func digitsOf(s string, most int) (int, bool) {
	if s == "" || len(s) > most || strings.Trim(s, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.Atoi(s)
	return n, err == nil
}

// parseDate reads 2024-02-29, and shorter forms in which missing fields are 1.
func parseDate(s string) (int64, bool) {
	year, month, day, ok := dateParts(s)
	t := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
	return sqlvalue.FloorDiv(t.Unix(), 86_400), ok && t.Year() == year && int(t.Month()) == month && t.Day() == day
}

func dateParts(s string) (year, month, day int, ok bool) {
	s = strings.TrimSpace(s)
	if i := strings.IndexAny(s, " T"); i >= 0 {
		if _, ok := parseClock(s[i+1:]); !ok && s[i] != ' ' { // text after a space is ignored
			return 0, 0, 0, false
		}
		s = s[:i]
	}
	parts := strings.Split(s, "-")
	values := [3]int{0, 1, 1}
	if len(parts) > len(values) {
		return 0, 0, 0, false
	}
	for i, p := range parts {
		n, ok := digitsOf(p, 4-2*min(i, 1))
		if !ok {
			return 0, 0, 0, false
		}
		values[i] = n
	}
	return values[0], values[1], values[2], true
}

// parseClock reads 12, 12:34 or 12:34:56, with optional fractional seconds.
func parseClock(s string) (int64, bool) {
	clock, fraction, point := strings.Cut(strings.TrimSpace(s), ".")
	parts := strings.Split(clock, ":")
	if len(parts) > 3 || point && (len(parts) < 3 || fraction == "") {
		return 0, false
	}
	limits := [3]int{23, 59, 59}
	seconds := int64(0)
	for i := range limits {
		n := 0
		if i < len(parts) {
			var ok bool
			if n, ok = digitsOf(parts[i], 2); !ok || n > limits[i] {
				return 0, false
			}
		}
		seconds = seconds*60 + int64(n)
	}
	if strings.Trim(fraction, "0123456789") != "" {
		return 0, false
	}
	micros, err := strconv.Atoi((fraction + "000000")[:6])
	return seconds*microsPerSecond + int64(micros), err == nil
}

// parseTimestamp reads a date with or without a time of day.
func parseTimestamp(s string) (int64, bool) {
	s = strings.TrimSpace(s)
	date, clock := s, ""
	if i := strings.IndexAny(s, " T"); i >= 0 {
		date, clock = s[:i], s[i+1:]
	}
	year, month, day, ok := dateParts(date)
	if !ok || month < 1 || month > 12 || strings.IndexByte(date+"-", '-') != 4 { // a year has four digits here
		return 0, false
	}
	days, ok := smartDate(year, month, day)
	if !ok || clock == "" {
		return days * microsPerDay, ok
	}
	if clock == "24:00:00" {
		return (days + 1) * microsPerDay, true
	}
	micros, ok := parseClock(clock)
	return days*microsPerDay + micros, ok
}

// appendSpan writes an interval as CAST does: +1-02 and +1 02:03:04.567.
func appendSpan(dst []byte, v int64, inMonths bool) []byte {
	sign := byte('+')
	if v < 0 {
		sign, v = '-', -v
	}
	dst = append(dst, sign)
	if inMonths {
		return fmt.Appendf(dst, "%d-%02d", v/12, v%12)
	}
	return appendClock(fmt.Appendf(dst, "%d ", v/microsPerDay), v%microsPerDay, 3)
}

// appendDuration writes an interval in ISO 8601, with hours as the largest time unit: P14M and PT26H3M4.567S.
func appendDuration(dst []byte, v int64, inMonths bool) []byte {
	if inMonths {
		return fmt.Appendf(dst, "P%dM", v)
	}
	dst = append(dst, "PT"...)
	if v == 0 {
		return append(dst, "0S"...)
	}
	const hour, minute = 3600 * microsPerSecond, 60 * microsPerSecond
	if n := v / hour; n != 0 {
		dst = fmt.Appendf(dst, "%dH", n)
	}
	if n := v % hour / minute; n != 0 {
		dst = fmt.Appendf(dst, "%dM", n)
	}
	if n := v % minute; n != 0 {
		dst = append(strconv.AppendFloat(dst, float64(n)/microsPerSecond, 'f', -1, 64), 'S')
	}
	return dst
}
