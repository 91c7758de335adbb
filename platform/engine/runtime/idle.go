package runtime

import (
	"math"
	"time"
)

// Still reports whether the task is idle and has no work due soon, other than input that can wake
// it.
func (t *Task) Still(ahead time.Duration) bool {
	until := t.still.Load()
	return until != 0 && until >= sinceMicros(t.services.Clock().Add(ahead))
}

// rested publishes the time until which a task without work stays idle. at is its next timer.
func (t *Task) rested(at int64, any bool) {
	switch {
	case !t.chain.resting() || t.chain.behind() || t.crowded() || t.braked || t.services.Checkpoints.Paused():
		t.still.Store(0)
	case any:
		t.still.Store(at)
	default:
		t.still.Store(math.MaxInt64)
	}
}

// resting reports whether the source has nothing to read and no call is in progress.
func (c *chain) resting() bool {
	if c.source != nil && !c.source.CanSleep() || c.pending() > 0 {
		return false
	}
	for _, n := range c.nodes {
		if n.recorder != nil && n.recorder.Recording() {
			return false // after a sleep, the first call would run before the recording is requested again
		}
	}
	return !c.witness.Watches()
}
