package runtime

import (
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// letters receives the rows that an operator or a downstream edge rejects. It is the dead letter output of the operator or
// of an earlier one in the chain.
type letters struct {
	writer *deadletter.Writer // nil if there is no such output, in which case a rejected row fails the job
	meter  *operator.Meter
}

// lettersOf finds the dead letter output that is closest to a node.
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

// refuse removes a row from the stream.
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
