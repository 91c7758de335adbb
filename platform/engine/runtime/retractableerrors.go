package runtime

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxQuotedRunes is how much of a row an error message contains.
const maxQuotedRunes = 300

// refuse implements operator.Context.Refuse.
func (n *node) refuse(reason string, b *batch.Batch, row int) error {
	if !n.spec.RetractableErrors {
		return n.refusePermanently(reason, b, row)
	}
	if n.errors == nil {
		n.errors = deadletter.NewPending(n.about)
	}
	if n.errors.Empty() {
		n.errorsSince = n.about.Clock()
	}
	n.about.Checkpoints.Request(operator.CheckpointRequest{After: n.lastBarrier})
	return n.errors.Count(reason, b, row)
}

func (n *node) refusePermanently(reason string, b *batch.Batch, row int) error {
	return n.refused.refuse(reason, b, row)
}

// settleErrors turns the errors that no retraction has canceled into dead letters, or fails if there is no output for them.
func (n *node) settleErrors() error {
	if n.errors == nil || n.errors.Empty() {
		return nil
	}
	return n.errors.Settle(func(e deadletter.NetError) error {
		if n.refused.writer == nil {
			return &native.RowError{Text: fmt.Sprintf("cannot process the row %.*s: %s; correct the input, or set `errors: dead_letter` to skip such rows",
				maxQuotedRunes, e.Row, e.Reason)}
		}
		if e.Closes {
			n.omitted.retracted++
		} else {
			n.meter.DeadLetters.Add(1)
		}
		return n.refused.writer.Net(e)
	})
}

// errorDelayMicros is how long an error waits for its retraction in a job that has neither checkpoints nor an end.
const errorDelayMicros = 1_000_000

// settleErrors settles the errors of the nodes that have had any since the given processing time or longer.
func (c *chain) settleErrors(sinceMicros int64) error {
	for _, n := range c.nodes {
		if n.errorsSince > sinceMicros {
			continue
		}
		if err := n.settleErrors(); err != nil {
			return n.wrap(err)
		}
	}
	return nil
}

// FailsAtBarriers reports whether a retractable error can fail a job.
func FailsAtBarriers(g *jobgraph.Graph) bool {
	for _, o := range g.Operators() {
		if o.RetractableErrors && !slices.Contains(o.Outputs, deadletter.Schema.String()) {
			return true
		}
	}
	return false
}
