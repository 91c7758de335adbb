package runtime

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/store/state"
)

// stateMonitor connects a state backend to its operator's meter and its job's checkpoints.
func (n *node) stateMonitor(c *operator.Context) *state.IOMonitor {
	m := &state.IOMonitor{Steps: &n.meter.StateIO, Wait: operator.NewWait(n.meter, "the object store or the disk is not responding to a read of state")}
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
