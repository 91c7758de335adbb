package runtime

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/store/state"
)

// stateWait observes the reads for which a task waits.
type stateWait struct {
	*operator.Wait
	capacity *capacity
}

// Discount implements lsm.Discounter.
func (w stateWait) Discount(d time.Duration) {
	if w.capacity != nil {
		w.capacity.excluded += d
	}
}

// stateMonitor connects a state backend to its operator's meter and its job's checkpoints.
func (n *node) stateMonitor(c *operator.Context, capacity *capacity) *state.IOMonitor {
	wait := operator.NewWait(n.meter, "the object store or the disk is not responding to a read of state")
	m := &state.IOMonitor{Steps: &n.meter.StateIO, Wait: stateWait{wait, capacity}}
	if !c.Ephemeral {
		m.Checkpoint = func() func() {
			var paused bool
			c.Checkpoints.SetPause(&paused, true)
			c.Checkpoints.Request(operator.CheckpointRequest{After: n.lastBarrier, Urgent: true})
			return func() { c.Checkpoints.SetPause(&paused, false) }
		}
	}
	return m
}
