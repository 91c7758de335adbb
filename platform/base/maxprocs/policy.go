package maxprocs

import (
	"time"

	"github.com/weirstream/weir/platform/base/tick"
)

const (
	// A process is idle after a window in which it has used less than idlePercent of one CPU.
	window      = 2 * time.Second
	idlePercent = 10
	// It is busy again after a window above busyPercent, or a sample above burstPercent.
	busyPercent    = 20
	sampleInterval = 100 * time.Millisecond
	burstPercent   = 50
	// A sample that takes this long indicates that the only thread was blocked, for example by a page fault.
	stalledAfter = 2 * sampleInterval
)

// policy accumulates the samples of the current window.
type policy struct{ elapsed, used time.Duration }

// interval returns the time until the next sample.
func interval(lowered bool) time.Duration {
	if lowered {
		return tick.Next(sampleInterval)
	}
	return window
}

// idle adds a sample, and reports whether one CPU is sufficient.
func (p *policy) idle(lowered bool, elapsed, used time.Duration) bool {
	sum := policy{p.elapsed + elapsed, p.used + used}
	*p = policy{}
	switch {
	case !lowered:
		return 100*used < idlePercent*elapsed
	case elapsed >= stalledAfter, 100*used > burstPercent*elapsed, 100*sum.used > busyPercent*window:
		return false
	case sum.elapsed < window:
		*p = sum
	}
	return true
}
