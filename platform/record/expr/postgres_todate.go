package expr

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// The parts of a parsed time.
const (
	parsedYear = iota
	parsedMonth
	parsedDay
	parsedHour
	parsedMinute
	parsedSecond
	parsedMicrosecond
	parsedHalfDay
	parsedParts
)

// inputField describes a field of to_date and to_timestamp.
type inputField struct {
	part, digits, least, most int
	names                     []string // of the values, instead of digits
}

var inputFields = map[string]inputField{
	"YYYY": {parsedYear, 4, 1, 9999, nil}, "MM": {parsedMonth, 2, 1, 12, nil}, "DD": {parsedDay, 2, 1, 31, nil},
	"HH24": {parsedHour, 2, 0, 23, nil}, "HH12": {parsedHour, 2, 1, 12, nil}, "HH": {parsedHour, 2, 1, 12, nil},
	"MI": {parsedMinute, 2, 0, 59, nil}, "SS": {parsedSecond, 2, 0, 59, nil},
	"MS": {parsedMicrosecond, 3, 0, 999_999, nil}, "US": {parsedMicrosecond, 6, 0, 999_999, nil},
	"AM": {parsedHalfDay, 0, 0, 1, []string{"AM", "PM"}}, "PM": {parsedHalfDay, 0, 0, 1, []string{"AM", "PM"}},
	"MON":   {parsedMonth, 0, 1, 12, strings.Fields("Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec")},
	"MONTH": {parsedMonth, 0, 1, 12, strings.Fields("January February March April May June July August September October November December")},
}

func pgToDate(c *pgCall, a []Constant) (Constant, error) {
	wall, err := c.parseTime(a[0].Text, a[1].Text)
	return Constant{Int: sqlvalue.FloorDiv(wall, microsPerDay)}, err
}

// parseTime returns a wall-clock time. It rejects some input that PostgreSQL accepts, such as trailing characters.
func (c *pgCall) parseTime(input, pattern string) (int64, error) {
	fields, err := c.timePattern(pattern)
	if err != nil {
		return 0, err
	}
	v, seen := [parsedParts]int{parsedMonth: 1, parsedDay: 1}, [parsedParts]bool{}
	rest, ok, twelveHours := input, true, false
	for i := 0; i < len(fields) && ok; i++ {
		f := fields[i]
		switch in, known := inputFields[f.name]; {
		case f.written == " ":
			ok = rest == "" || rest[0] == ' ' || i > 0 && fields[i-1].written == " "
			rest = strings.TrimLeft(rest, " ")
		case f.name == "" && !strings.ContainsAny(f.written, "0123456789"):
			rest, ok = strings.CutPrefix(rest, f.written)
		case !known || seen[in.part] || f.ordinal != "" || f.compact:
			return 0, fmt.Errorf("the pattern %q is not supported; use YYYY, MM, Mon, Month, DD, HH24, HH12, AM, MI, SS, MS and US, each at most once", clipped(pattern))
		default:
			v[in.part], rest, ok = in.read(rest, i+1 < len(fields) && fields[i+1].name != "")
			seen[in.part], twelveHours = true, twelveHours || in.part == parsedHalfDay || f.name == "HH" || f.name == "HH12"
		}
	}
	if hour := v[parsedHour]; twelveHours {
		ok, v[parsedHour] = ok && hour >= 1 && hour <= 12, hour%12+12*v[parsedHalfDay]
	}
	t := time.Date(v[parsedYear], time.Month(v[parsedMonth]), v[parsedDay], v[parsedHour], v[parsedMinute], v[parsedSecond], 1000*v[parsedMicrosecond], time.UTC)
	if !ok || rest != "" || !seen[parsedYear] || t.Day() != v[parsedDay] {
		return 0, fmt.Errorf("invalid date %q for the pattern %q", clipped(input), clipped(pattern))
	}
	return t.UnixMicro(), nil
}

// read parses the start of s. A number requires all its digits if it is a year, or if another field is adjacent.
func (f *inputField) read(s string, adjacent bool) (value int, rest string, ok bool) {
	for i, name := range f.names {
		if len(s) >= len(name) && strings.EqualFold(s[:len(name)], name) {
			return f.least + i, s[len(name):], true
		}
	}
	digits := min(f.digits, len(s)-len(strings.TrimLeft(s, "0123456789")))
	value, err := strconv.Atoi(s[:digits])
	if f.part == parsedMicrosecond {
		value *= decimalUnits[6-digits]
	}
	return value, s[digits:], err == nil && value >= f.least && value <= f.most && (digits == f.digits || !adjacent && f.part != parsedYear)
}
