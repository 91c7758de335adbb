package expr

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// appendPattern writes a time by the letters of Java's DateTimeFormatter, which
// Flink's DATE_FORMAT takes. A letter that is not known is refused.
func appendPattern(dst []byte, t time.Time, pattern string) ([]byte, error) {
	for i := 0; i < len(pattern); {
		c := pattern[i]
		if c == '\'' {
			end := strings.IndexByte(pattern[i+1:], '\'')
			switch {
			case end < 0:
				return dst, fmt.Errorf("unterminated quote in date pattern %q", pattern)
			case end == 0:
				dst = append(dst, '\'')
			default:
				dst = append(dst, pattern[i+1:i+1+end]...)
			}
			i += end + 2
			continue
		}
		n := 1
		for i+n < len(pattern) && pattern[i+n] == c {
			n++
		}
		i += n
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' {
			var ok bool
			if dst, ok = appendField(dst, t, c, n); !ok {
				return dst, fmt.Errorf("date pattern %q contains the unsupported letter %q; use y M d H h K k m s S n A a E e D Q Y w W G, and put literal text "+
					"in single quotes", pattern, strings.Repeat(string(c), n))
			}
			continue
		}
		for range n {
			if c != '[' && c != ']' { // around what may be missing in a text that is read
				dst = append(dst, c)
			}
		}
	}
	return dst, nil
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
	case 'Y': // the year to which the week from Sunday on belongs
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
	case 'w': // from Sunday on; the first has 1 January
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

// parsePattern reads a time by a pattern.
func parsePattern(s, pattern string) (int64, bool) {
	v, rest, ok := parseBeginning(s, pattern)
	return v, ok && rest == ""
}

// parseBeginning reads a time by a pattern, and gives what stands behind it. Parts that the
// pattern lacks are the first; a day that its month lacks is the month's last.
func parseBeginning(s, pattern string) (micros int64, rest string, ok bool) {
	values := map[byte]int{'y': 1970, 'M': 1, 'd': 1}
	afternoon := 0
	for i := 0; i < len(pattern); {
		c := pattern[i]
		n := 1
		for i+n < len(pattern) && pattern[i+n] == c {
			n++
		}
		switch {
		case c == '\'':
			end := strings.IndexByte(pattern[i+1:], '\'')
			if end < 0 || !strings.HasPrefix(s, pattern[i+1:i+1+end]) {
				return 0, "", false
			}
			s, n = s[end:], end+2
		case c == 'a':
			if len(s) < 2 {
				return 0, "", false
			}
			switch strings.ToUpper(s[:2]) {
			case "PM":
				afternoon = 12
			case "AM":
			default:
				return 0, "", false
			}
			s = s[2:]
		case c == 'M' && n >= 3:
			month, length := monthNamed(s, n)
			if month == 0 {
				return 0, "", false
			}
			values[c], s = month, s[length:]
		case c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z':
			most := max(n, 2) // one letter takes two digits too
			if c == 'y' && n != 2 {
				most = 4
			} else if c == 'S' {
				most = n
			}
			digits := 0
			for digits < len(s) && digits < most && s[digits] >= '0' && s[digits] <= '9' {
				digits++
			}
			v, err := strconv.Atoi(s[:digits])
			if err != nil || digits < min(n, most) {
				return 0, "", false
			}
			switch {
			case c == 'y' && n == 2:
				v += 2000
			case c == 'S':
				v, _ = strconv.Atoi((s[:digits] + "000000")[:6]) // digits, checked above
			}
			if c == 'u' {
				c = 'y'
			}
			values[c], s = v, s[digits:]
		default:
			if !strings.HasPrefix(s, pattern[i:i+n]) {
				return 0, "", false
			}
			s = s[n:]
		}
		i += n
	}
	hour := values['H'] + values['h']%12 + afternoon
	if values['M'] < 1 || values['M'] > 12 || hour > 23 || values['m'] > 59 || values['s'] > 59 {
		return 0, "", false
	}
	days, ok := smartDate(values['y'], values['M'], values['d'])
	if day := values['D']; day > 0 { // of the year
		days += int64(day - 1)
	}
	return days*microsPerDay + int64(hour*3600+values['m']*60+values['s'])*microsPerSecond + int64(values['S']), s, ok
}

func monthNamed(s string, letters int) (month, length int) {
	for m := time.January; m <= time.December; m++ {
		name := m.String()
		if letters == 3 {
			name = name[:3]
		}
		if strings.HasPrefix(s, name) {
			return int(m), len(name)
		}
	}
	return 0, 0
}

// smartDate takes a day up to 31 that its month lacks as the month's last.
func smartDate(year, month, day int) (int64, bool) {
	if day < 1 || day > 31 {
		return 0, false
	}
	last := time.Date(year, time.Month(month)+1, 0, 0, 0, 0, 0, time.UTC).Day()
	return floorDiv(time.Date(year, time.Month(month), min(day, last), 0, 0, 0, 0, time.UTC).Unix(), 86_400), true
}
