package cli

import (
	"testing"
	"time"
)

func TestARestoreTimeIsAbsoluteOrAnAge(t *testing.T) {
	now := time.Date(2026, time.March, 1, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"now":                      "11:00:00",
		"90m ago":                  "09:30:00",
		"5 minutes ago":            "10:55:00",
		"1d ago":                   "11:00:00",
		"-1h":                      "10:00:00",
		"2026-03-01T09:00:00.250Z": "09:00:00.25",
		"2026-03-01 09:00:00Z":     "09:00:00.999999",
		"2026-03-01 09:15":         "08:15:00.999999",
	} {
		if got, err := parsePastTime(text, now); err != nil || got.UTC().Format("15:04:05.999999") != want {
			t.Errorf("%q is %s, want %s: %v", text, got.UTC(), want, err)
		}
	}
	for _, text := range []string{"", "yesterday", "2026", "--1h"} {
		if got, err := parsePastTime(text, now); err == nil {
			t.Errorf("%q is %s", text, got)
		}
	}
}
