package expr

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// appendPattern formats a time with the letters of Java's DateTimeFormatter, which
// Flink's DATE_FORMAT takes. An unknown letter is an error. If zoned is set, offsets and zones are supported, and
// letters have their meaning in SimpleDateFormat, which FROM_UNIXTIME uses.
func appendPattern(dst []byte, t time.Time, pattern string, zoned bool) ([]byte, error) {
	for pattern != "" {
		token, rest, ok := nextToken(pattern)
		switch {
		case !ok:
			return dst, fmt.Errorf("unterminated quote in date pattern %q", pattern)
		case token.letter == 0:
			dst = append(dst, token.literal...)
		case token.letter == '[' || token.letter == ']':
		case zoned && token.isZone():
			dst = appendZone(dst, t, token)
		case zoned && token.letter == 'u' && token.count == 1:
			dst = append(dst, '1'+byte(t.Weekday()+6)%7)
		case zoned && token.letter == 'a':
			dst, _ = appendField(dst, t, 'a', 1)
		case zoned && token.count > 4 && strings.IndexByte("MLE", token.letter) >= 0:
			dst, _ = appendField(dst, t, token.letter, 4)
		default:
			if dst, ok = appendField(dst, t, token.letter, token.count); !ok {
				return dst, fmt.Errorf("the date pattern contains the unsupported letter %q; use y M d H h K k m s S n A a E e D Q Y w W G, and put literal text "+
					"in single quotes", strings.Repeat(string(token.letter), token.count))
			}
		}
		pattern = rest
	}
	return dst, nil
}

func appendZone(dst []byte, t time.Time, token patternToken) []byte {
	switch token.letter {
	case 'z':
		return t.AppendFormat(dst, "MST")
	case 'V':
		return append(dst, t.Location().String()...)
	case 'Z':
		return t.AppendFormat(dst, "-0700")
	case 'x':
		dst = t.AppendFormat(dst, "-"+offsetLayout(token))
	default:
		dst = t.AppendFormat(dst, "Z"+offsetLayout(token))
	}
	return dst
}

func offsetLayout(token patternToken) string {
	return [...]string{"07", "0700", "07:00"}[min(token.count, 3)-1]
}

// patternToken is a run of one pattern letter, a bracket of an optional section, or literal text.
type patternToken struct {
	letter  byte // 0 for literal text
	count   int
	literal string
}

func (t patternToken) isZone() bool { return strings.IndexByte("XxZzV", t.letter) >= 0 }

// nextToken splits the first token from a pattern. It returns false for an unterminated quote.
func nextToken(pattern string) (token patternToken, rest string, ok bool) {
	switch c := pattern[0]; {
	case c == '[' || c == ']':
		return patternToken{letter: c, count: 1}, pattern[1:], true
	case c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z':
		n := 1
		for n < len(pattern) && pattern[n] == c {
			n++
		}
		return patternToken{letter: c, count: n}, pattern[n:], true
	case c != '\'':
		return patternToken{literal: pattern[:1]}, pattern[1:], true
	case strings.HasPrefix(pattern, "''"):
		return patternToken{literal: "'"}, pattern[2:], true
	}
	token.literal, rest, ok = strings.Cut(pattern[1:], "'")
	for ok && strings.HasPrefix(rest, "'") { // two quotes in quoted text are one quote
		var more string
		more, rest, ok = strings.Cut(rest[1:], "'")
		token.literal += "'" + more
	}
	return token, rest, ok
}

func appendField(dst []byte, t time.Time, c byte, n int) ([]byte, bool) {
	value := 0
	switch c {
	case 'y', 'u':
		if value = t.Year(); n == 2 {
			value %= 100
		}
	case 'n':
		value = t.Nanosecond()
	case 'A':
		value = (t.Hour()*3600+t.Minute()*60+t.Second())*1000 + t.Nanosecond()/1_000_000
	case 'M', 'L':
		switch n {
		case 3:
			return append(dst, t.Month().String()[:3]...), true
		case 4:
			return append(dst, t.Month().String()...), true
		case 5:
			return append(dst, t.Month().String()[0]), true
		}
		value = int(t.Month())
	case 'E':
		if n <= 3 {
			return append(dst, t.Weekday().String()[:3]...), true
		}
		if n == 5 {
			return append(dst, t.Weekday().String()[0]), true
		}
		return append(dst, t.Weekday().String()...), n == 4
	case 'e': // counted from Sunday
		value = int(t.Weekday()) + 1
	case 'Y': // the week-based year, with weeks that start on Sunday
		if value = t.AddDate(0, 0, 6-int(t.Weekday())).Year(); n == 2 {
			value %= 100
		}
	case 'a':
		return append(dst, t.Format("PM")...), n == 1
	case 'S':
		return append(dst, (fmt.Sprintf("%09d", t.Nanosecond()) + "000000000")[:min(n, 18)]...), n <= 9
	case 'G':
		if n == 4 {
			return append(dst, "Anno Domini"...), true
		}
		return append(dst, "AD"...), n <= 3
	case 'd':
		value = t.Day()
	case 'D':
		value = t.YearDay()
	case 'w': // weeks start on Sunday, and the first contains January 1
		value = (t.AddDate(0, 0, 6-int(t.Weekday())).YearDay()-1)/7 + 1
	case 'W':
		value = (t.Day()+5-int(t.Weekday()))/7 + 1
	case 'Q':
		value = (int(t.Month()) + 2) / 3
		switch n {
		case 3:
			return append(dst, 'Q', '0'+byte(value)), true
		case 4:
			return append(append(dst, [...]string{"1st", "2nd", "3rd", "4th"}[value-1]...), " quarter"...), true
		}
	case 'H':
		value = t.Hour()
	case 'h':
		value = (t.Hour()+11)%12 + 1
	case 'K':
		value = t.Hour() % 12
	case 'k':
		value = (t.Hour()+23)%24 + 1
	case 'm':
		value = t.Minute()
	case 's':
		value = t.Second()
	default:
		return dst, false
	}
	digits := strconv.Itoa(value)
	for range n - len(digits) {
		dst = append(dst, '0')
	}
	return append(dst, digits...), n <= 4 || strings.IndexByte("yunA", c) >= 0 && n <= 19
}

// smartDate clamps a day of up to 31 to the last day of its month.
func smartDate(year, month, day int) (int64, bool) {
	if day < 1 || day > 31 {
		return 0, false
	}
	last := time.Date(year, time.Month(month)+1, 0, 0, 0, 0, 0, time.UTC).Day()
	return sqlvalue.FloorDiv(time.Date(year, time.Month(month), min(day, last), 0, 0, 0, 0, time.UTC).Unix(), 86_400), true
}
