package memory

import "testing"

func TestOnlyBusyProcessesWithSpareMemoryCollectLessOften(t *testing.T) {
	for name, c := range map[string]struct {
		live, rate, limit uint64 // MiB
		want              int
	}{
		"idle":                    {20, 0, 16384, 100},
		"ten steps of garbage":    {100, 20, 16384, 200},
		"small heap":              {10, 500, 16384, 400},
		"limit of garbage":        {120, 500, 16384, 300},
		"large heap":              {1000, 500, 16384, 100},
		"low memory limit":        {50, 500, 1024, 100},
		"before first collection": {0, 1, 16384, 400},
	} {
		if got := gcPercent(c.live*mib, c.rate*mib, c.limit*mib); got != c.want {
			t.Errorf("%s: got GOGC=%d, want %d", name, got, c.want)
		}
	}
}
