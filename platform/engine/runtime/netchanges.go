package runtime

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/consolidate"
	"github.com/weirstream/weir/platform/record/batch"
)

// urgentChangeBytes is the size of consolidated changes at which a checkpoint no longer waits for its interval.
const urgentChangeBytes = 64 << 20

// openNetChanges makes the node receive only the net changes of each epoch, if its job graph asks for that.
func (n *node) openNetChanges(inexactSinks bool) (err error) {
	if n.spec.NetChanges != nil {
		input, config := route{node: n}, *n.spec.NetChanges
		config.Inexact = config.Inexact || config.Upsert && inexactSinks
		n.changes, err = consolidate.NewChanges(n.about, config, input.process)
	}
	return err
}

// holdChanges buffers a batch until the next barrier, which it requests on behalf of the sink.
func (n *node) holdChanges(b *batch.Batch) error {
	if err := n.changes.Append(b); err != nil {
		return n.wrap(err)
	}
	n.about.Checkpoints.Request(operator.CheckpointRequest{After: n.lastBarrier, Urgent: n.changes.Size() >= urgentChangeBytes})
	return nil
}

// releaseChanges passes the buffered changes to the operator.
func (n *node) releaseChanges() error {
	if n.changes == nil || n.changes.Empty() {
		return nil
	}
	return n.changes.Flush()
}

// discardEpoch frees the changes and the errors of an epoch that has no barrier.
func (n *node) discardEpoch() {
	if n.changes != nil {
		n.changes.Reset()
	}
	if n.errors != nil {
		n.errors.Reset()
	}
}
