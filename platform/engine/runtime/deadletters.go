package runtime

import (
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// letters is where rows go that an operator, or an edge behind it, cannot take: the
// operator's own output for dead letters, or that of one before it in the chain.
type letters struct {
	writer *deadletter.Writer // nil: there is no such output, and a row that cannot be taken fails the job
	meter  *operator.Meter
}

// lettersOf finds the output for dead letters that is next to a node.
func (c *chain) lettersOf(n *node, id operator.Identity) *letters {
	found := &letters{meter: n.meter}
	for _, from := range c.nodes {
		last := len(from.spec.Outputs) - 1
		if last >= 0 && from.spec.Outputs[last] == deadletter.Schema.String() {
			found.writer = deadletter.NewWriter(id, last, from)
		}
		if from == n {
			break
		}
	}
	return found
}

// refuse takes a row out of the stream.
func (l *letters) refuse(reason string, b *batch.Batch, row int) error {
	if l.writer == nil {
		place := ""
		if o := b.Origin; o != nil {
			place = fmt.Sprintf(" from %s, partition %d, sequence %d", o.Topic, o.Partition, o.Sequences[row])
		}
		return &native.RowError{Text: fmt.Sprintf("cannot process a record%s: %s; to skip such records, set `errors: dead_letter`", place, reason)}
	}
	l.meter.DeadLetters.Add(1)
	return l.writer.Row(reason, b, row)
}
