package scalar

import (
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
)

func TestDatesAreReadIfTheyHaveOneMeaning(t *testing.T) {
	orders := map[string]string{
		"2006/01/02": "", "2006-1-2": "", "2006.01.02": "", "2 Jan 2006": "", "02-Jan-2006": "", "02Jan2006": "", "January 2, 2006": "",
		"Mon, 02 Jan 2006": "", "Monday, Jan. 2 2006": "", "2006-Jan-02": "", "02/01/2006": DayFirst, "2.1.2006": DayFirst, "1/2/2006": MonthFirst,
	}
	clocks := map[string]schema.Kind{"": schema.Date32, " ": schema.DateTime, " 15:04": schema.DateTime, ", 3:04:05 PM": schema.DateTime, " at 3:04pm": schema.DateTime,
		"T15:04:05.000Z": schema.Timestamp, ":15:04:05 -0700": schema.Timestamp, " 3:04 PM MST": schema.Timestamp}
	for at := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() == 2024; at = at.Add(23*time.Hour + time.Minute) {
		for layout, order := range orders {
			for clock, kind := range clocks {
				text, want := []byte(at.Format(layout+clock)), at.UnixMicro()
				if kind == schema.Date32 {
					want = at.Unix() / secondsPerDay
				} else if clock == " " {
					want = at.Truncate(24 * time.Hour).UnixMicro()
				}
				if got, p := (&Dates{Order: order}).Parse(text, kind); got != want || p != "" {
					t.Fatalf("%s in order %q: got %d %s, want %d", text, order, got, p, want)
				}
				var problem Problem
				if order != "" && at.Day() <= 12 && at.Day() != int(at.Month()) {
					want, problem = 0, AmbiguousDate
				}
				if got, p := new(Dates).Parse(text, kind); got != want || p != problem {
					t.Fatalf("%s: got %d %s, want %d %s", text, got, p, want, problem)
				}
			}
		}
	}
}

func TestInvalidDatesAreRejected(t *testing.T) {
	for _, text := range []string{"", "4 Mar 26", "30 Feb 2026", "Mon, 4 Mar 2026", "-2026-03-04", "2026/13/01", "03/25/2026", "Mar Apr 2026",
		"4 Ma 2026", "25/03-2026", "4 Mar 20260", "4 Mar 2026 BC", "46085", "2026 4 Mar"} {
		if got, p := (&Dates{Order: DayFirst}).Parse([]byte(text), schema.Date32); p == "" {
			t.Errorf("%q is read as %d", text, got)
		}
	}
}

func FuzzDates(f *testing.F) {
	f.Add("Wed, March 4th 2026 9:30 PM +01")
	f.Fuzz(func(t *testing.T, text string) {
		for _, kind := range []schema.Kind{schema.Date32, schema.DateTime, schema.Timestamp, schema.Time} {
			got, p := new(Dates).Parse([]byte(text), kind)
			for _, order := range []string{DayFirst, MonthFirst} {
				if other, q := (&Dates{Order: order}).Parse([]byte(text), kind); p == "" && q == "" && other != got {
					t.Fatalf("%q is read as %d, but as %d in order %s", text, got, other, order)
				}
			}
		}
	})
}
