package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// A garbage collection delays commits, so a busy process with a small heap collects less often than by Go's default. A
// large heap of buffers is cheap to mark, so such a process collects more often instead of doubling it. See ADR 189.
const (
	// collectEverySteps is the intended time between two collections.
	collectEverySteps = 10
	// For that purpose, garbage can fill the heap up to maxPacedHeapBytes, and take a part of the memory limit.
	maxPacedHeapBytes = 768 << 20
	garbagePerLimit   = 16
	// Each goroutine that allocates during a collection must scan 64 KiB. From manyGoroutines on, that stalls the process
	// until the collection ends, so the interval and the highest setting double.
	manyGoroutines = 1000
	// A large heap can always accumulate minGarbageBytes.
	minGarbageBytes = 256 << 20

	minGCPercent, defaultGCPercent, maxGCPercent = 25, 100, 400
	// A change stops the world, so settings are rounded down to these steps below and above the default.
	fineGCPercent, coarseGCPercent = 5, 100
)

// heapState contains the inputs of the pacing, in bytes.
type heapState struct {
	live       uint64 // after the last collection
	scannable  uint64 // the memory that can contain pointers, including stacks
	rate       uint64 // allocated in the last step
	limit      uint64
	goroutines int
}

// gcPercent returns the GOGC setting. It allows about as much garbage as a collection scans, which limits the cost of
// collections as Go's default does for a heap of pointers.
func (h heapState) gcPercent() int {
	scale, live := uint64(1), max(h.live, 1)
	required := max(min(max(h.scannable, minGarbageBytes), live)*100/live, minGCPercent)
	if h.goroutines >= manyGoroutines {
		scale = 2
		if live > minGarbageBytes {
			required = required * 2 / 3 // memory limits the number of pipelines before the cost of collections does
		}
	}
	paced := min(scale*h.rate*collectEverySteps, maxPacedHeapBytes-min(live, maxPacedHeapBytes), h.limit/garbagePerLimit)
	percent := min(max(required, paced*100/live), scale*maxGCPercent)
	if percent < defaultGCPercent {
		return int(percent - percent%fineGCPercent)
	}
	return int(percent - percent%coarseGCPercent)
}

// gcPacer adjusts GOGC, unless the environment sets it.
type gcPacer struct {
	percent           int
	cycles, scannable uint64
}

func (p *gcPacer) step(rate uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}, {Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/scan/total:bytes"}}
	metrics.Read(s)
	if cycles := s[2].Value.Uint64(); cycles != p.cycles { // later, the metric includes more and more garbage
		p.cycles, p.scannable = cycles, s[3].Value.Uint64()
	}
	p.set(heapState{live: s[0].Value.Uint64(), scannable: p.scannable, rate: rate, limit: s[1].Value.Uint64(), goroutines: runtime.NumGoroutine()}.gcPercent())
}

func (p *gcPacer) set(percent int) {
	if percent != p.percent && os.Getenv("GOGC") == "" {
		p.percent = percent
		debug.SetGCPercent(percent)
	}
}
