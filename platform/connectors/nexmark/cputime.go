package nexmark

import (
	"runtime"
	"sync/atomic"
	"time"
)

// spent is the CPU time, in nanoseconds, that was used to generate events.
var spent atomic.Int64

// GeneratorCPU returns the CPU time that this process has used to generate events, which benchmarks subtract.
func GeneratorCPU() time.Duration { return time.Duration(spent.Load()) }

// metered records the CPU time of a call. It costs a microsecond per batch.
func metered(call func()) {
	runtime.LockOSThread() // or the end would be read from another thread's clock
	defer runtime.UnlockOSThread()
	before := threadTime()
	call()
	spent.Add(int64(threadTime() - before))
}
