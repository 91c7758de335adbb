package expr

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype"
)

func bindToChar(p *pgBinder, a []*Node) *Node {
	if a[0].Type.Kind.Numeric() {
		return p.node(text, a[0], p.checkedText(a[1], func(s string) error { _, err := parseNumberPattern(s); return err }))
	}
	return p.node(text, p.instants(a[0])[0], p.checkedText(a[1], func(s string) error {
		_, err := new(pgCall).formatTime(wallClock(0), s)
		return err
	}))
}

// noZone is the time zone that to_char prints for a timestamp without one.
var noZone = time.FixedZone("", 0)

func pgToChar(c *pgCall, a []Constant) (Constant, error) {
	switch kind := c.arg(0).Kind; {
	case kind.Numeric():
		return formatPgNumber(c.arg(0), &a[0], a[1].Text)
	case kind == sqltype.TimestampLTZ:
		return c.formatTime(wallClock(a[0].Int).In(c.zone), a[1].Text)
	}
	return c.formatTime(wallClock(a[0].Int).In(noZone), a[1].Text)
}

func (c *pgCall) formatTime(t time.Time, pattern string) (Constant, error) {
	if t.Year() < 1 || t.Year() > 9999 {
		return Constant{}, errTimeRange
	}
	fields, err := c.timePattern(pattern)
	var out []byte
	for _, f := range fields {
		if f.name == "" {
			out = append(out, f.written...)
		} else if n, digits := f.number(t); digits > 0 {
			out = append(fmt.Appendf(out, "%0*d", digits, n), f.ordinalSuffix(n)...)
		} else if word, ok := f.word(t); ok {
			out = append(out, inCaseOf(f.written, word)...)
		} else {
			return Constant{}, unsupportedField(f.written)
		}
	}
	return Constant{Text: string(out), Null: pattern == ""}, err
}

// fractionDigits contains the fields for fractions of a second, and decimalUnits the powers of ten that they require.
var (
	fractionDigits = map[string]int{"MS": 3, "US": 6, "FF1": 1, "FF2": 2, "FF3": 3, "FF4": 4, "FF5": 5, "FF6": 6}
	decimalUnits   = [...]int{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6}
)

// number returns the value of a field and its minimum number of digits, which is 0 if the field is not a number.
func (f *pgTimeField) number(t time.Time) (n, digits int) {
	isoYear, isoWeek := t.ISOWeek()
	digits = len(f.name)
	switch f.name {
	case "YYYY", "YYY", "YY", "Y":
		n = t.Year() % decimalUnits[digits]
	case "IYYY", "IYY", "IY", "I":
		n = isoYear % decimalUnits[digits]
	case "Q":
		n = (int(t.Month()) + 2) / 3
	case "MM":
		n = int(t.Month())
	case "IW":
		n = isoWeek
	case "WW":
		n = (t.YearDay() + 6) / 7
	case "W":
		n = (t.Day() + 6) / 7
	case "DDD":
		n = t.YearDay()
	case "DD":
		n = t.Day()
	case "D":
		n = int(t.Weekday()) + 1
	case "ID":
		n, digits = (int(t.Weekday())+6)%7+1, 1
	case "HH24":
		n, digits = t.Hour(), 2
	case "HH12", "HH":
		n, digits = (t.Hour()+11)%12+1, 2
	case "MI":
		n = t.Minute()
	case "SS":
		n = t.Second()
	case "SSSS", "SSSSS":
		n, digits = t.Hour()*3600+t.Minute()*60+t.Second(), 1
	default:
		digits = fractionDigits[f.name]
		return t.Nanosecond() / 1000 / decimalUnits[6-digits], digits
	}
	if f.compact {
		digits = 1
	}
	return n, digits
}

// word returns the value of a field that is not a number, or false if the field is not supported.
func (f *pgTimeField) word(t time.Time) (string, bool) {
	width := len("September")
	if f.compact {
		width = 0
	}
	switch f.name {
	case "MONTH":
		return fmt.Sprintf("%-*s", width, t.Month()), true
	case "DAY":
		return fmt.Sprintf("%-*s", width, t.Weekday()), true
	case "MON":
		return t.Format("Jan"), true
	case "DY":
		return t.Format("Mon"), true
	case "AM", "PM":
		return t.Format("PM"), true
	case "A.M.", "P.M.":
		return t.Format("PM")[:1] + ".M.", true
	case "TZ":
		name, _ := t.Zone()
		return name, true
	case "TZH":
		return t.Format("-07"), true
	case "TZM":
		return t.Format("-0700")[3:], true
	case "OF":
		return strings.TrimSuffix(t.Format("-07:00"), ":00"), !f.compact
	}
	return "", false
}

func (f *pgTimeField) ordinalSuffix(n int) string {
	if f.ordinal == "" || n%100/10 == 1 || n%10 > 3 {
		return f.ordinal
	}
	return inCaseOf(f.ordinal, [...]string{"th", "st", "nd", "rd"}[n%10])
}

// inCaseOf converts a word to uppercase or lowercase if its field is written so.
func inCaseOf(field, word string) string {
	switch field {
	case strings.ToUpper(field):
		return strings.ToUpper(word)
	case strings.ToLower(field):
		return strings.ToLower(word)
	}
	return word
}
