package expr

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// parsedTime contains the fields that a date pattern has read.
type parsedTime struct {
	year, month, day, dayOfYear            int
	hour, afternoon, minute, second, micro int
	zone                                   *time.Location // nil if the pattern has none
}

// parsePattern parses a whole string as a local time.
func parsePattern(s, pattern string) (int64, bool) {
	v, _, rest, ok := parseBeginning(s, pattern)
	return v, ok && rest == ""
}

// parseBeginning parses the start of a string as a local time, and returns any zone or offset that it names. Missing fields
// have their lowest value. A day beyond the end of its month is the month's last day.
func parseBeginning(s, pattern string) (micros int64, zone *time.Location, rest string, ok bool) {
	t := parsedTime{year: 1970, month: 1, day: 1}
	if rest, _, ok = t.parseSection(s, pattern, 0); !ok {
		return 0, nil, "", false
	}
	hour := t.hour + t.afternoon
	if t.month < 1 || t.month > 12 || hour > 23 || t.minute > 59 || t.second > 59 {
		return 0, nil, "", false
	}
	days, ok := smartDate(t.year, t.month, t.day)
	days += int64(max(t.dayOfYear-1, 0))
	return days*microsPerDay + int64(hour*3600+t.minute*60+t.second)*microsPerSecond + int64(t.micro), t.zone, rest, ok
}

// maxOptionalDepth is the maximum nesting of optional sections in a date pattern.
const maxOptionalDepth = 16

// parseSection consumes the pattern up to the end of the current optional section, even if the input does not match.
func (t *parsedTime) parseSection(s, pattern string, depth int) (rest, restOfPattern string, ok bool) {
	ok = true
	for pattern != "" {
		token, next, valid := nextToken(pattern)
		if pattern = next; !valid || depth > maxOptionalDepth {
			return s, "", false
		}
		switch {
		case token.letter == ']':
			return s, pattern, ok
		case token.letter == '[':
			optional := *t
			var matched bool
			if rest, pattern, matched = optional.parseSection(s, pattern, depth+1); matched {
				*t, s = optional, rest
			}
		case ok:
			s, ok = t.parseToken(s, token)
		}
	}
	return s, "", ok
}

func (t *parsedTime) parseToken(s string, token patternToken) (rest string, ok bool) {
	switch c := token.letter; {
	case c == 0:
		return strings.CutPrefix(s, token.literal)
	case token.isZone():
		t.zone, rest = parseZone(s, token)
		return rest, t.zone != nil
	case c == 'a':
		marker := strings.ToUpper(s[:min(2, len(s))])
		if marker == "PM" {
			t.afternoon = 12
		}
		return s[min(2, len(s)):], marker == "AM" || marker == "PM"
	case (c == 'M' || c == 'L') && token.count >= 3:
		var length int
		t.month, length = monthNamed(s, token.count)
		return s[length:], t.month != 0
	case c == 'E':
		for day := time.Sunday; day <= time.Saturday; day++ {
			if rest, ok = strings.CutPrefix(s, day.String()); !ok {
				rest, ok = strings.CutPrefix(s, day.String()[:3])
			}
			if ok {
				break
			}
		}
		return rest, ok
	}
	return t.parseNumber(s, token)
}

func (t *parsedTime) parseNumber(s string, token patternToken) (rest string, ok bool) {
	c, most := token.letter, max(token.count, 2) // a single letter also accepts two digits
	switch {
	case (c == 'y' || c == 'u') && token.count != 2:
		most = 4
	case c == 'S':
		most = token.count
	case c == 'D':
		most = 3
	}
	digits := 0
	for digits < len(s) && digits < most && s[digits] >= '0' && s[digits] <= '9' {
		digits++
	}
	v, err := strconv.Atoi(s[:digits])
	if err != nil || digits < min(token.count, most) {
		return s, false
	}
	switch c {
	case 'y', 'u':
		if t.year = v; token.count == 2 {
			t.year += 2000
		}
	case 'M', 'L':
		t.month = v
	case 'd':
		t.day = v
	case 'D':
		t.dayOfYear = v
	case 'H':
		t.hour = v
	case 'k':
		t.hour = v % 24
	case 'h', 'K':
		t.hour = v % 12
	case 'm':
		t.minute = v
	case 's':
		t.second = v
	case 'S':
		t.micro, _ = strconv.Atoi((s[:digits] + "000000")[:6]) // only digits
	}
	return s[digits:], true
}

var (
	leadingOffset = regexp.MustCompile(`^(?:Z|[+-]\d\d(?::?\d\d)?)`)
	leadingZone   = regexp.MustCompile(`^(?:(?:GMT|UTC)?[+-]\d\d?(?::?\d\d)?|[A-Za-z_]+(?:/[A-Za-z_+\-\d]+)*)`)
)

// abbreviatedOffsets are the zone abbreviations that denote a fixed offset, in hours.
var abbreviatedOffsets = map[string]int{
	"EST": -5, "EDT": -4, "CST": -6, "CDT": -5, "MST": -7, "MDT": -6, "PST": -8, "PDT": -7,
	"WET": 0, "WEST": 1, "BST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3,
}

// parseZone parses the offset or zone at the start of a string. The zone is nil if there is none.
func parseZone(s string, token patternToken) (zone *time.Location, rest string) {
	form := leadingOffset
	if token.letter == 'z' || token.letter == 'V' {
		form = leadingZone
	}
	id := form.FindString(s)
	if hours, ok := abbreviatedOffsets[id]; ok {
		return time.FixedZone(id, hours*3600), s[len(id):]
	}
	zone, err := timezone.Load(id)
	if err != nil || id == "" {
		return nil, s
	}
	return zone, s[len(id):]
}
