package scalar

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// plainTime is what RFC 3339 and the standard library have in common: no leap
// second, no blank for the T, offsets below a day.
var plainTime = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:[0-5]\d(\.\d+)?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)$`)

func FuzzTimesAgreeWithTheStandardLibrary(f *testing.F) {
	for _, s := range []string{"2001-01-01T00:47:00Z", "1969-12-31T23:59:59.9999999+14:00", "2000-02-30T00:00:00Z", "0000-01-01T00:00:00-00:01", "2001-01-01 00:00:60z", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, p := ParseTime([]byte(text))
		if !plainTime.MatchString(text) {
			return // it must not panic
		}
		want, err := time.Parse(time.RFC3339, text)
		if (err == nil) != (p == "") {
			t.Fatalf("%q: problem %q, the standard library says %v", text, p, err)
		}
		if err == nil && got != want.UnixMicro() {
			t.Fatalf("%q: %d, want %d", text, got, want.UnixMicro())
		}
	})
}

func FuzzLenientSpellingsAgreeWithTheStandardLibrary(f *testing.F) {
	for _, s := range []string{"2024-6-1", "2023-2-29", "2024-06-1-", "tRue", "FALSE", "yes", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		days, p := ParseUnpaddedDate([]byte(text), '-')
		if want, err := time.Parse("2006-1-2", text); p == "" && (err != nil || want.Unix() != int64(days)*86400) {
			t.Fatalf("%q: day %d, want %v (%v)", text, days, want, err)
		}
		if v, ok := ParseBool([]byte(text)); ok && !strings.EqualFold(text, strconv.FormatBool(v)) {
			t.Fatalf("%q was read as %t", text, v)
		}
	})
}
