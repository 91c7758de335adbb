package scalar

import (
	"bytes"

	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// The problems of times.
const (
	NotATime Problem = "is not an RFC 3339 timestamp such as 2006-01-02T15:04:05Z"
	NoZone   Problem = "has no time zone: add Z or an offset such as +02:00"
	NotADate Problem = "is not a date such as 2006-01-02"
)

const (
	secondsPerDay = 86400
	microsPerSec  = sqlvalue.MicrosPerSecond
	daysPerEra    = 146097 // 400 years
	daysToEpoch   = 719468 // from 0000-03-01 to 1970-01-01
)

// ParseTime reads an RFC 3339 time as microseconds since 1970. Digits below a
// microsecond are cut. What other programs write is read too, where it can mean
// nothing else: a blank for the T, a comma before the fraction, no seconds, and an
// offset as zone reads it.
func ParseTime(s []byte) (int64, Problem) {
	if len(s) < 16 || s[4] != '-' || s[7] != '-' || s[13] != ':' ||
		(s[10] != 'T' && s[10] != 't' && s[10] != ' ') {
		return 0, NotATime
	}
	days, p := ParseDate(s[:10])
	hour, minute, second := two(s[11:]), two(s[14:]), 0
	s = s[16:]
	if len(s) >= 3 && s[0] == ':' {
		second = two(s[1:])
		s = s[3:]
	}
	if p != "" || hour > 23 || minute > 59 || second > 60 { // 60: a leap second counts as the next second
		return 0, NotATime
	}
	micros := (int64(days)*secondsPerDay + int64(hour*3600+minute*60+second)) * microsPerSec
	if len(s) > 0 && (s[0] == '.' || s[0] == ',') {
		n, unit := 1, int64(microsPerSec)
		for ; n < len(s) && s[n] >= '0' && s[n] <= '9'; n++ {
			unit /= 10
			micros += int64(s[n]-'0') * unit
		}
		if n == 1 {
			return 0, NotATime
		}
		s = s[n:]
	}
	offset, p := zone(s)
	return micros - offset*microsPerSec, p
}

// zone reads Z, UTC, GMT, or an offset like +02:00, +0200 or +02, perhaps behind a
// blank, as seconds.
func zone(s []byte) (int64, Problem) {
	if len(s) > 1 && s[0] == ' ' {
		s = s[1:]
	}
	switch string(s) {
	case "":
		return 0, NoZone
	case "Z", "z", "UTC", "GMT":
		return 0, ""
	}
	if s[0] != '+' && s[0] != '-' {
		return 0, NotATime
	}
	hours, minutes := 0, 0
	switch {
	case len(s) == 3:
		hours = two(s[1:])
	case len(s) == 5:
		hours, minutes = two(s[1:]), two(s[3:])
	case len(s) == 6 && s[3] == ':':
		hours, minutes = two(s[1:]), two(s[4:])
	default:
		return 0, NotATime
	}
	if hours > 23 || minutes > 59 {
		return 0, NotATime
	}
	offset := int64(hours*3600 + minutes*60)
	if s[0] == '-' {
		offset = -offset
	}
	return offset, ""
}

// ParseDate reads YYYY-MM-DD as days since 1970, and YYYY/M/D as spreadsheets write it.
func ParseDate(s []byte) (int32, Problem) {
	if len(s) >= len("2006/1/2") && s[4] == '/' {
		return ParseUnpaddedDate(s, '/')
	}
	if len(s) != 10 || s[4] != '-' || s[7] != '-' {
		return 0, NotADate
	}
	high, low, month, day := two(s), two(s[2:]), two(s[5:]), two(s[8:])
	if high > 99 || low > 99 {
		return 0, NotADate
	}
	year := high*100 + low
	if month < 1 || month > 12 || day < 1 || day > monthDays(year, month) {
		return 0, NotADate
	}
	return int32(daysOf(year, month, day)), ""
}

// ParseUnpaddedDate parses a date such as 2006/1/2, whose month and day have one or two digits.
func ParseUnpaddedDate(s []byte, separator byte) (int32, Problem) {
	if len(s) < len("2006/1/2") || s[4] != separator {
		return 0, NotADate
	}
	var whole [10]byte
	dst := append(whole[:0], s[:4]...)
	for rest, more := s[5:], true; more; {
		var part []byte
		part, rest, more = bytes.Cut(rest, []byte{separator})
		if len(part) == 0 || len(part) > 2 || len(dst) > 7 {
			return 0, NotADate
		}
		if dst = append(dst, '-'); len(part) == 1 {
			dst = append(dst, '0')
		}
		dst = append(dst, part...)
	}
	return ParseDate(dst)
}

// two reads two digits; anything else gives more than any field may have.
func two(s []byte) int {
	a, b := s[0]-'0', s[1]-'0'
	if a > 9 || b > 9 {
		return 1000
	}
	return int(a)*10 + int(b)
}

func monthDays(year, month int) int {
	switch month {
	case 2:
		if year%4 == 0 && (year%100 != 0 || year%400 == 0) {
			return 29
		}
		return 28
	case 4, 6, 9, 11:
		return 30
	}
	return 31
}

// daysOf counts from 1970 with years that begin in March, so that the leap day
// is the last of its year (Hinnant, chrono-compatible low-level date algorithms).
func daysOf(year, month, day int) int {
	if month <= 2 {
		year--
		month += 12
	}
	era := sqlvalue.FloorDiv(year, 400)
	ofEra := year - era*400
	ofYear := (153*(month-3)+2)/5 + day - 1
	return era*daysPerEra + ofEra*365 + ofEra/4 - ofEra/100 + ofYear - daysToEpoch
}

func civil(days int) (year, month, day int) {
	days += daysToEpoch
	era := sqlvalue.FloorDiv(days, daysPerEra)
	ofEra := days - era*daysPerEra
	yearOfEra := (ofEra - ofEra/1460 + ofEra/36524 - ofEra/146096) / 365
	ofYear := ofEra - (365*yearOfEra + yearOfEra/4 - yearOfEra/100)
	m := (5*ofYear + 2) / 153
	day = ofYear - (153*m+2)/5 + 1
	month = m + 3
	year = yearOfEra + era*400
	if month > 12 {
		month -= 12
		year++
	}
	return year, month, day
}

// AppendTime writes microseconds since 1970 as RFC 3339 in UTC, with as many
// fractional digits as needed and none for whole seconds. Years beyond 9999 have
// more digits, years before 0 a sign; RFC 3339 has no form for either.
func AppendTime(dst []byte, micros int64) []byte {
	seconds, rest := sqlvalue.FloorDiv(micros, microsPerSec), sqlvalue.FloorMod(micros, microsPerSec)
	days, ofDay := sqlvalue.FloorDiv(seconds, secondsPerDay), int(sqlvalue.FloorMod(seconds, secondsPerDay))
	dst = AppendDate(dst, days)
	dst = append(dst, 'T')
	dst = append2(dst, ofDay/3600)
	dst = append(dst, ':')
	dst = append2(dst, ofDay/60%60)
	dst = append(dst, ':')
	dst = append2(dst, ofDay%60)
	if rest != 0 {
		dst = append(dst, '.')
		for unit := int64(microsPerSec / 10); rest != 0; unit /= 10 {
			dst = append(dst, byte('0'+rest/unit))
			rest %= unit
		}
	}
	return append(dst, 'Z')
}

// AppendDate writes days since 1970 as YYYY-MM-DD.
func AppendDate(dst []byte, days int64) []byte {
	year, month, day := civil(int(days))
	if year < 0 {
		dst = append(dst, '-')
		year = -year
	}
	if year > 9999 {
		dst = appendYear(dst, year/10000)
		year %= 10000
	}
	dst = append2(append2(dst, year/100), year%100)
	dst = append2(append(dst, '-'), month)
	return append2(append(dst, '-'), day)
}

func appendYear(dst []byte, n int) []byte {
	if n >= 10 {
		dst = appendYear(dst, n/10)
	}
	return append(dst, byte('0'+n%10))
}

func append2(dst []byte, n int) []byte { return append(dst, byte('0'+n/10), byte('0'+n%10)) }
