package runtime

import (
	"math"
	"time"

	"github.com/weirstream/weir/platform/store/snapshot"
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

// hasWork reports whether the operator has work that continues without input or a timer. That can be true at the final
// checkpoint of an idle job, because input can arrive between the decision to sleep and the barrier.
func (n *node) hasWork() bool {
	s := n.status()
	return s.Pending > 0 || s.Full || n.meter.MessagesWaiting.Load() > 0
}

// wakeBy ensures that a job that sleeps at a snapshot runs again no later than at, in microseconds.
func wakeBy(s *snapshot.OperatorSnapshot, at int64) {
	if s.Timers == nil {
		s.Timers = &snapshot.NextTimers{Event: snapshot.NoTimer, Processing: snapshot.NoTimer}
	}
	s.Timers.Processing = min(s.Timers.Processing, at)
}
