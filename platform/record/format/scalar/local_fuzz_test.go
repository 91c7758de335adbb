package scalar

import (
	"regexp"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
)

// Simple forms, for which the standard library must agree. Other inputs must only not panic.
var (
	plainDate     = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
	plainDateTime = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:[0-5]\d(\.\d{1,9})?$`)
	plainClock    = regexp.MustCompile(`^\d\d:\d\d:[0-5]\d(\.\d{1,6})?$`)
)

func FuzzDatesAndClocksAgreeWithTheStandardLibrary(f *testing.F) {
	for _, s := range []string{"2000-02-29", "1900-02-29", "0000-01-01", "2026-01-05T10:00:00.25", "1969-12-31T23:59:59.999999", "23:59:59.5", "24:00:00", "15:04", "15:04:05+02:00", ""} {
		f.Add(s)
	}
	agree := func(t *testing.T, text, layout string, got int64, unit time.Duration, p Problem) {
		t.Helper()
		want, err := time.Parse(layout, text)
		if (err == nil) != (p == "") {
			t.Fatalf("%q: problem %q, the standard library says %v", text, p, err)
		}
		if micros := want.UnixMicro(); err == nil && got != micros/unit.Microseconds() {
			t.Fatalf("%q: %d, want %d", text, got, micros/unit.Microseconds())
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		days, p := ParseDate([]byte(text))
		if plainDate.MatchString(text) {
			agree(t, text, time.DateOnly, int64(days), 24*time.Hour, p)
		}
		wall, p := ParseLocal([]byte(text), schema.DateTime)
		if plainDateTime.MatchString(text) {
			agree(t, text, "2006-01-02T15:04:05", wall, time.Microsecond, p)
		}
		clock, p := ParseLocal([]byte(text), schema.Time)
		if plainClock.MatchString(text) {
			agree(t, "1970-01-01T"+text, "2006-01-02T15:04:05", clock, time.Microsecond, p)
		}
	})
}
