package wasmhost

import (
	"strings"
	"testing"
	"time"
)

func TestAGoGuestCanLoadEveryTimeZone(t *testing.T) {
	in, handle := newInstance(t, goHost(t), buildGoGuest(t), InstanceOptions{})
	at := time.Date(2026, 6, 30, 22, 30, 0, 0, time.UTC).UnixMicro()
	for zone, want := range map[string]string{
		"Europe/Berlin":       "2026-07-01 00:30 CEST",
		"America/New_York":    "2026-06-30 18:30 EDT",
		"Asia/Kolkata":        "2026-07-01 04:00 IST",
		"Australia/Lord_Howe": "2026-07-01 09:00 +1030",
		"UTC":                 "2026-06-30 22:30 UTC",
		"Europe/Nowhere":      "unknown time zone Europe/Nowhere",
		"Europe":              "unknown time zone Europe",
	} {
		out, err := call(t.Context(), in, handle, text(13, 0, zone), CallOptions{ClockMicros: at})
		if err != nil || string(out) != want {
			t.Errorf("%s: %q, %v, want %q", zone, out, err, want)
		}
	}
}

func TestOnlyTheTimeZoneDirectoryIsReadable(t *testing.T) {
	in, handle := newInstance(t, goHost(t), buildGoGuest(t), InstanceOptions{})
	for range 3 { // files that a call leaves open are closed after it
		out, err := call(t.Context(), in, handle, text(14, 0, "/usr/share/zoneinfo/Europe/Berlin"), CallOptions{})
		if want := "705 <nil>8 open /usr/share/zoneinfo/Europe/Berlin: Too many open files"; err != nil || !strings.EqualFold(string(out), want) {
			t.Errorf("%q, %v, want %q", out, err, want)
		}
	}
	for _, path := range []string{"/etc/passwd", "/usr/share/zoneinfo/../../../etc/passwd", "/usr/share/zoneinfo/" + strings.Repeat("x/", maxPathBytes)} {
		if out, err := call(t.Context(), in, handle, text(14, 0, path), CallOptions{}); err != nil || !strings.HasPrefix(string(out), "0 open ") {
			t.Errorf("%.40s: %q, %v", path, out, err)
		}
	}
}
