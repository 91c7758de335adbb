package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// A garbage collection delays commits, and makes embedded NATS read the last block of every stream again. A busy process
// with a small heap therefore collects less often than by Go's default.
const (
	// collectEverySteps is the intended time between two collections.
	collectEverySteps = 10
	// The garbage that can accumulate for that purpose: at most maxGarbageBytes, and a part of the memory limit.
	maxGarbageBytes   = 384 << 20
	garbagePerLimit   = 16
	defaultGCPercent  = 100
	maxGCPercent      = 400
	gcPercentRounding = 100 // because a change stops the world
	// Each goroutine that allocates during a collection must scan 64 KiB. From manyGoroutines on, that stalls the process
	// until the collection ends, so the interval and its limits double, except for the part of the memory limit.
	manyGoroutines = 1000
)

// gcPercent returns the GOGC setting for a live heap, the bytes allocated in the last step, and a memory limit.
func gcPercent(live, rate, limit uint64, goroutines int) int {
	scale := uint64(1)
	if goroutines >= manyGoroutines {
		scale = 2
	}
	garbage := min(scale*rate*collectEverySteps, scale*maxGarbageBytes, limit/garbagePerLimit)
	percent := garbage * 100 / max(live, 1) / gcPercentRounding * gcPercentRounding
	return int(min(max(percent, defaultGCPercent), scale*maxGCPercent))
}

// gcPacer adjusts GOGC, unless the environment sets it.
type gcPacer struct{ percent int }

func (p *gcPacer) step(rate uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(s)
	p.set(gcPercent(s[0].Value.Uint64(), rate, s[1].Value.Uint64(), runtime.NumGoroutine()))
}

func (p *gcPacer) set(percent int) {
	if percent != p.percent && os.Getenv("GOGC") == "" {
		p.percent = percent
		debug.SetGCPercent(percent)
	}
}
