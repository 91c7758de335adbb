package memory

import "testing"

func TestGarbageFollowsTheCostOfACollection(t *testing.T) {
	for name, c := range map[string]struct {
		live, scannable, rate, limit uint64 // MiB
		want, crowded                int
	}{
		"idle":                    {20, 10, 0, 16384, 100, 100},
		"ten steps of garbage":    {100, 50, 20, 16384, 200, 400},
		"small heap":              {10, 5, 500, 16384, 400, 800},
		"limit of the heap":       {120, 60, 500, 16384, 400, 500},
		"low memory limit":        {50, 25, 500, 1024, 100, 100},
		"before first collection": {0, 0, 1, 16384, 400, 800},
		"large heap of pointers":  {1000, 1100, 500, 16384, 100, 65},
		"large mixed heap":        {1000, 420, 500, 16384, 40, 25},
		"heap of buffers":         {512, 20, 0, 16384, 50, 30},
		"large heap of buffers":   {4000, 20, 500, 16384, 25, 15},
	} {
		for goroutines, want := range map[int]int{999: c.want, 1000: c.crowded} {
			h := heapState{live: c.live * mib, scannable: c.scannable * mib, rate: c.rate * mib, limit: c.limit * mib, goroutines: goroutines}
			if got := h.gcPercent(); got != want {
				t.Errorf("%s, %d goroutines: got GOGC=%d, want %d", name, goroutines, got, want)
			}
		}
	}
}
