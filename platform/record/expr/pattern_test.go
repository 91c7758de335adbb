package expr

import (
	"testing"
	"time"
)

// A time that a pattern formats with its offset parses to the same instant, and no pattern causes a panic.
func FuzzDatePattern(f *testing.F) {
	f.Add("yyyy-MM-dd'T'HH:mm[:ss[.SSS]]XXX", "2025-03-01T10:00+02:00", uint32(1740823200))
	f.Add("EEE, dd MMM yyyy hh a z ''VV", "Sat, 01 Mar 2025 10 PM PST 'Europe/Oslo", uint32(0))
	f.Fuzz(func(t *testing.T, pattern, text string, seconds uint32) {
		at := time.Unix(int64(seconds), 0).In(time.FixedZone("", -210*60))
		_, _ = appendPattern(nil, at, pattern, true)
		_, _, _ = parsePattern(text, pattern)
		_, _, _ = parseLeniently(text, pattern)

		const full = "EEE yyyy-MM-dd kk:mm:ss XXX"
		formatted, err := appendPattern(nil, at, full, true)
		local, zone, ok := parseLeniently(string(formatted), full)
		if err != nil || !ok || toInstant(zone, local) != at.UnixMicro() {
			t.Errorf("%s is formatted as %q (%v) and parsed as %d", at, formatted, err, local)
		}
	})
}
