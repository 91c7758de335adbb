package duration

import (
	"math"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"7d": 168 * time.Hour, "1.5d": 36 * time.Hour, "1d12h30m": 2190 * time.Minute, "-1d1h": -25 * time.Hour, "0d": 0, "90s": 90 * time.Second, "0": 0,
		"7days": 168 * time.Hour, "1 hour 30 minutes": 90 * time.Minute, "500µs": 500 * time.Microsecond, "+.5s": 500 * time.Millisecond,
	} {
		if got, err := Parse(text); got != want || err != nil {
			t.Errorf("%s: got %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", "7", "1d2", "1d-1h", "1h1d", "1d1d", "1..d", "1M", "1s0", "--1s", "106752d", "106751d24h"} {
		if got, err := Parse(text); err == nil {
			t.Errorf("%q was accepted as %v", text, got)
		}
	}
}

func TestParseSQL(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1 hour": time.Hour, "30 Seconds": 30 * time.Second, "2 days": 48 * time.Hour, "5 min": 5 * time.Minute, "250": 250 * time.Millisecond,
		"10 millis": 10 * time.Millisecond, "1.5 min": 90 * time.Second, "1h30m": 90 * time.Minute, "500us": 500 * time.Microsecond, "0": 0,
	} {
		if got, ok := ParseSQL(text); got != want || !ok {
			t.Errorf("%q is %v (%t), want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "hour", "-1 s", "1 fortnight", "999999999999 d"} {
		if got, ok := ParseSQL(text); ok {
			t.Errorf("%q is accepted as %v", text, got)
		}
	}
}

func FuzzParseAcceptsWhatGoAccepts(f *testing.F) {
	for _, seed := range []string{"1h30m", "-1.5s", "0", "1d", "2562047h", "1 µs"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if d, ok := ParseSQL(text); ok && d < 0 {
			t.Errorf("%q is accepted in SQL as %v", text, d)
		}
		got, err := Parse(text)
		if want, invalid := time.ParseDuration(text); invalid == nil && want != math.MinInt64 && (err != nil || got != want) {
			t.Errorf("%q is %v (%v), want %v", text, got, err, want)
		}
	})
}
