// Package coretime measures benchmarks in CPU time, which a busy machine does not inflate.
package coretime

import (
	"runtime"
	"syscall"
	"testing"
	"time"
)

// Span measures the CPU time of a benchmark's thread.
type Span struct{ began time.Duration }

// Start starts a measurement and locks the goroutine to its thread.
func Start() Span {
	runtime.LockOSThread()
	return Span{used()}
}

// Report reports millions of rows per CPU second.
func (s Span) Report(b *testing.B, rows int) {
	b.Helper()
	b.ReportMetric(float64(rows)/s.Spent().Seconds()/1e6, "Mrows/core-s")
}

// Spent stops the measurement and returns the CPU time.
func (s Span) Spent() time.Duration {
	defer runtime.UnlockOSThread()
	return used() - s.began
}

const thread = 1 // RUSAGE_THREAD of Linux

func used() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(thread, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
