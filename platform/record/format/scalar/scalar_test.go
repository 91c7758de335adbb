package scalar

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestTimesAgreeWithTheStandardLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	from, to := time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro(), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC).UnixMicro()
	for range 20000 {
		want := from + r.Int64N(to-from)
		tm := time.UnixMicro(want).In(time.FixedZone("", (r.IntN(48)-24)*1800))
		if y := tm.Year(); y < 0 || y > 9999 {
			continue
		}
		got, p := ParseTime([]byte(tm.Format(time.RFC3339Nano)))
		if p != "" || got != want {
			t.Fatalf("%s: %d (%s), want %d", tm.Format(time.RFC3339Nano), got, p, want)
		}
		if s := string(AppendTime(nil, want)); s != tm.UTC().Format(time.RFC3339Nano) {
			t.Fatalf("%d is written %s, want %s", want, s, tm.UTC().Format(time.RFC3339Nano))
		}
	}
}

func TestTimesAsOtherProgramsWriteThem(t *testing.T) {
	const want = 1767603600_120000 // 2026-01-05T09:00:00.12Z
	for _, text := range []string{
		"2026-01-05T09:00:00.12+0000", "2026-01-05 10:00:00.12+01", "2026-01-05T04:00:00.12-0500", "2026-01-05 14:30:00.12 +0530",
		"2026-01-05 09:00:00.12 UTC", "2026-01-05T09:00:00,12Z", "2026-01-05T09:00:00.120000999 GMT",
	} {
		if got, p := ParseTime([]byte(text)); got != want || p != "" {
			t.Errorf("%q: %d (%s), want %d", text, got, p, want)
		}
	}
	if got, p := ParseTime([]byte("2026-01-05T09:00Z")); got != want-120000 || p != "" {
		t.Errorf("without seconds: %d (%s)", got, p)
	}
}

func TestTimesThatAreNone(t *testing.T) {
	for text, want := range map[string]Problem{
		"2001-02-29T00:00:00Z":      NotATime,
		"2000-02-29T00:00:00Z":      "",
		"1900-02-29T00:00:00Z":      NotATime,
		"2001-01-01T24:00:00Z":      NotATime,
		"2001-01-01T00:00:00":       NoZone,
		"2001-01-01T00:00:00.":      NotATime,
		"2001-01-01T00:00:00+2:00":  NotATime,
		"2001-01-01T00:00:00+25:00": NotATime,
		"2001-01-01T00:00:00+02:0":  NotATime,
		"2001-01-01T00:00:00 ":      NotATime,
		"2001-01-01T00:00:0":        NotATime,
		"2001-01-01T00:00:00 CET":   NotATime,
		"2001-01-01 00:00:00z":      "",
		"2001-01-01T00:00:60Z":      "",
		"2001-1-01T00:00:00Z":       NotATime,
		"+001-01-01T00:00:00Z":      NotATime,
		"":                          NotATime,
	} {
		if _, p := ParseTime([]byte(text)); p != want {
			t.Errorf("%q: problem %q, want %q", text, p, want)
		}
	}
}

func TestTimesAtTheEdgesOf64Bits(t *testing.T) {
	for micros, want := range map[int64]string{
		-1:                   "1969-12-31T23:59:59.999999Z",
		9223372036854775807:  "294247-01-10T04:00:54.775807Z",
		-9223372036854775807: "-290308-12-21T19:59:05.224193Z",
	} {
		if got := string(AppendTime(nil, micros)); got != want {
			t.Errorf("%d: %s, want %s", micros, got, want)
		}
	}
}
