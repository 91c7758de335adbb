package memory

import "testing"

func TestOnlyBusyProcessesWithSpareMemoryCollectLessOften(t *testing.T) {
	for name, c := range map[string]struct {
		live, rate, limit uint64 // MiB
		want, crowded     int
	}{
		"idle":                    {20, 0, 16384, 100, 100},
		"ten steps of garbage":    {100, 20, 16384, 200, 400},
		"small heap":              {10, 500, 16384, 400, 800},
		"limit of garbage":        {120, 500, 16384, 300, 600},
		"large heap":              {1000, 500, 16384, 100, 100},
		"low memory limit":        {50, 500, 1024, 100, 100},
		"before first collection": {0, 1, 16384, 400, 800},
	} {
		for goroutines, want := range map[int]int{999: c.want, 1000: c.crowded} {
			if got := gcPercent(c.live*mib, c.rate*mib, c.limit*mib, goroutines); got != want {
				t.Errorf("%s, %d goroutines: got GOGC=%d, want %d", name, goroutines, got, want)
			}
		}
	}
}
