package scalar

import (
	"bytes"
	"time"

	"github.com/weirstream/weir/abi/schema"
)

// The values of the date_order option.
const (
	DayFirst   = "dmy"
	MonthFirst = "mdy"
)

// AmbiguousDate is the problem of a date such as 03/04/2026 if no order is configured.
const AmbiguousDate Problem = "is ambiguous; if the day comes first, set date_order to " + DayFirst + "; if the month comes first, set it to " + MonthFirst

// Dates parses dates and times in ISO 8601 and in the other spellings that have one meaning. The result depends only on the
// value, never on earlier ones, so it is the same after a restart. Dates is not safe for concurrent use.
type Dates struct {
	Order   string // DayFirst, MonthFirst or empty
	ISOOnly bool

	scratch []byte
}

// Parse returns the days of a date, or the microseconds of a timestamp, a datetime or a time.
func (d *Dates) Parse(text []byte, kind schema.Kind) (int64, Problem) {
	v, p := parseISO(text, kind)
	if p == "" || d.ISOOnly {
		return v, p
	}
	d.scratch, text = d.scratch[:0], bytes.TrimSpace(text)
	if kind != schema.Time {
		var invalid Problem
		if text, invalid = d.appendDate(text); invalid == AmbiguousDate {
			return 0, invalid
		} else if invalid != "" {
			return 0, p
		}
		if len(text) > 0 {
			d.scratch = append(d.scratch, 'T')
		} else if kind == schema.DateTime { // spreadsheets omit midnight
			d.scratch = append(d.scratch, "T00:00"...)
		}
		text = bytes.TrimPrefix(bytes.TrimLeft(text, " ,T:"), []byte("at "))
	}
	d.scratch = appendClock24(d.scratch, text)
	return parseISO(d.scratch, kind)
}

func parseISO(text []byte, kind schema.Kind) (int64, Problem) {
	switch kind {
	case schema.Timestamp:
		return ParseTime(text)
	case schema.Date32:
		days, p := ParseDate(text)
		return int64(days), p
	}
	return ParseLocal(text, kind)
}

// datePart is a number, or the name of a month if digits is 0.
type datePart struct{ value, digits int }

const (
	yearDigits     = 4 // a shorter year could be a day, and has no century
	dateSeparators = " ,./-"
)

// appendDate appends the date at the start of text as YYYY-MM-DD, and returns the remaining text.
func (d *Dates) appendDate(text []byte) (rest []byte, p Problem) {
	weekday, text := cutName(text, 7, func(i int) string { return time.Weekday(i).String() })
	var parts [3]datePart
	var separators [3][]byte
	for i := range parts {
		rest = bytes.TrimLeft(text, dateSeparators)
		separators[i] = text[:len(text)-len(rest)]
		if parts[i], text = cutDatePart(rest); len(text) == len(rest) {
			return nil, NotADate
		}
	}
	day, month, year := parts[0], parts[1], parts[2]
	numeric := day.digits > 0 && month.digits > 0
	if weekday < 0 && len(separators[0]) > 0 || numeric && !bytes.Equal(separators[1], separators[2]) {
		return nil, NotADate
	}
	ambiguous := false
	switch {
	case day.digits == yearDigits:
		year, day = day, year
	case day.digits == 0, numeric && (d.Order == MonthFirst || d.Order == "" && month.value > 12):
		day, month = month, day
	default:
		ambiguous = numeric && d.Order == "" && day.value <= 12 && day.value != month.value
	}
	if year.digits != yearDigits || day.digits == 0 || day.digits > 2 || month.digits > 2 ||
		month.value < 1 || month.value > 12 || day.value < 1 || day.value > monthDays(year.value, month.value) {
		return nil, NotADate
	}
	if ambiguous {
		return nil, AmbiguousDate
	}
	days := int64(daysOf(year.value, month.value, day.value))
	if weekday >= 0 && time.Unix(days*secondsPerDay, 0).UTC().Weekday() != time.Weekday(weekday) {
		return nil, NotADate
	}
	d.scratch = AppendDate(d.scratch, days)
	return text, ""
}

// cutDatePart consumes a number, an ordinal such as 4th, or the name of a month.
func cutDatePart(text []byte) (part datePart, rest []byte) {
	if part, rest = cutNumber(text); part.digits == 0 {
		month, rest := cutName(text, 12, func(i int) string { return time.Month(i + 1).String() })
		return datePart{value: month + 1}, rest
	}
	switch string(rest[:min(2, len(rest))]) {
	case "st", "nd", "rd", "th":
		rest = rest[2:]
	}
	return part, rest
}

func cutNumber(text []byte) (n datePart, rest []byte) {
	for ; n.digits < len(text) && text[n.digits]-'0' <= 9; n.digits++ {
		n.value = 10*n.value + int(text[n.digits]-'0') // callers reject the numbers that are long enough to overflow
	}
	return n, text[n.digits:]
}

// cutName consumes one of count names, or at least its first three letters. The index is -1 if there is none.
func cutName(text []byte, count int, nameOf func(int) string) (index int, rest []byte) {
	n := 0
	for n < len(text) && (text[n]|0x20)-'a' < 26 {
		n++
	}
	for i := 0; n >= 3 && i < count; i++ {
		if name := nameOf(i); n <= len(name) && bytes.EqualFold(text[:n], []byte(name[:n])) {
			return i, text[n:]
		}
	}
	return -1, text
}

// appendClock24 appends a time of day and its zone with an hour from 00 to 23. It appends any other text unchanged.
func appendClock24(dst, text []byte) []byte {
	hour, rest := cutNumber(text)
	if hour.digits == 0 || hour.digits > 2 {
		return append(dst, text...)
	}
	zone := bytes.TrimLeft(rest, "0123456789:.,")
	minutes, suffix := rest[:len(rest)-len(zone)], bytes.TrimLeft(zone, " \u00a0\u202f")
	half := suffix[:min(2, len(suffix))]
	if pm := bytes.EqualFold(half, []byte("PM")); hour.value >= 1 && hour.value <= 12 && (pm || bytes.EqualFold(half, []byte("AM"))) {
		if hour.value, zone = hour.value%12, suffix[2:]; pm {
			hour.value += 12
		}
	}
	return append(append(append2(dst, hour.value), minutes...), zone...)
}
