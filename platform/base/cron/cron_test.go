package cron

import (
	"strings"
	"testing"
	"time"
)

func TestNext(t *testing.T) {
	for _, c := range []struct{ expression, zone, times string }{
		{"30 2 * * *", "Europe/Berlin", "2027-03-27T01:00 2027-03-27T01:30 2027-03-28T01:00 2027-03-29T00:30"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-30T12:00 2027-10-31T00:30 2027-11-01T01:30"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-31T01:10 2027-11-01T01:30"},
		{"30 * * * *", "Europe/Berlin", "2027-10-31T00:00 2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30"},
		{"30 * * * *", "Europe/Berlin", "2027-03-28T00:00 2027-03-28T00:30 2027-03-28T01:30"},
		{"0 9 * * MON-FRI", "Asia/Kolkata", "2027-01-01T03:30 2027-01-04T03:30"},
		{"0 0 29 2 *", "America/New_York", "2037-01-01T00:00 2040-02-29T05:00 2044-02-29T05:00"},
		{"0 12 31 12 *", "America/New_York", "2040-01-01T00:00 2040-12-31T17:00 2041-12-31T17:00"},
		{"0 0 0 28 * *", "", "2027-01-31T00:00 2027-02-28T00:00"},
		{"0 0 * * 7", "", "2027-01-01T00:00 2027-01-03T00:00 2027-01-10T00:00"},
		{"0 0 * * FRI-7", "", "2027-01-01T00:00 2027-01-02T00:00 2027-01-03T00:00 2027-01-08T00:00"},
		{"0 0 * * 4-7/2", "", "2027-01-01T00:00 2027-01-02T00:00 2027-01-07T00:00"},
		{"0 0 */2 * MON", "", "2027-01-01T00:00 2027-01-11T00:00 2027-01-25T00:00 2027-02-01T00:00"},
		{"0 0 5 * MON", "", "2027-01-01T00:00 2027-01-04T00:00 2027-01-05T00:00"},
		{"@daily", "", "2027-01-31T00:00 2027-02-01T00:00"},
		{"0 0 * * 5-6,0", "", "2027-01-01T00:00 2027-01-02T00:00 2027-01-03T00:00 2027-01-08T00:00"},
	} {
		const layout = "2006-01-02T15:04"
		s, err := Parse(c.expression, c.zone)
		if err != nil {
			t.Fatal(err)
		}
		times := strings.Fields(c.times)
		at, _ := time.Parse(layout, times[0])
		for _, want := range times[1:] {
			if at, _ = s.Next(at); at.UTC().Format(layout) != want {
				t.Errorf("%s in %s: got %v, want %s", c.expression, c.zone, at.UTC(), want)
			}
		}
	}
}

func TestInvalidSchedulesAreRejected(t *testing.T) {
	for _, c := range [][2]string{{"0 22-2 * * *"}, {"* * * *"}, {", * * * * *"}, {"*/0 * * * *"}, {"@every 1s"}, {"@daily", "Local"}, {"@daily", "Mars"}} {
		if _, err := Parse(c[0], c[1]); err == nil {
			t.Errorf("%q was accepted", c)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{"* * * * *", "0 0 30 2 *", "*/0 * * * *", "5-1 * * * *", "0 22-2 * * *", ", * * * *", "0 0 * * 5-7", "0 0 15W * 1#5"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, expression string) {
		after := time.Unix(1_800_000_000, 0)
		if s, err := Parse(expression, "Europe/Berlin"); err == nil {
			if next, ok := s.Next(after); ok && !next.After(after) {
				t.Fatalf("%v follows %v", next, after)
			}
		}
	})
}
