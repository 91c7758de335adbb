package udf

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
)

// refuse removes a row from the stream: it becomes a dead letter of the same epoch, or the job fails.
func (r *runner) refuse(b *batch.Batch, row int, why *refusal) error {
	r.logCrash(b, row, why)
	return r.hooks.discard(b, row, why.reason)
}

func (r *runner) logCrash(b *batch.Batch, row int, why *refusal) {
	if why.report != "" {
		r.ctx.Log.Error("a function crashed while processing a record", "function", r.config.Function, "record", r.describeRow(b, row), "report", why.report)
	}
}

// refuseKey refuses a row whose key is too large.
func (r *runner) refuseKey(reason string, b *batch.Batch, row int) error {
	return r.refuse(b, row, &refusal{reason: reason})
}

// refuseRow refuses a row on which the function has failed, and reports that to the caller of a stateful function.
func (r *runner) refuseRow(b *batch.Batch, row int, why *refusal) error {
	if err := r.refuse(b, row, why); err != nil || r.config.Address == "" {
		return err
	}
	return r.answerRefusal(why.reason, b, row)
}

func (r *runner) failJob(b *batch.Batch, row int, reason string) error {
	return r.blame("function %s rejected a record%s: %s; fix the function or the record, or set `errors: dead_letter` to skip such records", r.config.Function, r.describeRow(b, row), reason)
}

func (r *runner) writeDeadLetter(b *batch.Batch, row int, reason string) error {
	r.ctx.Meter.DeadLetters.Add(1)
	if r.config.Address != "" {
		r.ctx.Witness.Refused(b, row, reason)
	}
	return r.dead.Row(reason, b, row)
}

func (r *runner) describeRow(b *batch.Batch, row int) string {
	if r.config.Address != "" {
		return " to " + r.addressOf(b, row)
	}
	return placeOf(b, row)
}

// placeOf says where a row was read, if it is known.
func placeOf(b *batch.Batch, row int) string {
	if b.Origin == nil {
		return ""
	}
	return fmt.Sprintf(" of %s, partition %d, sequence %d, row %d", b.Origin.Topic, b.Origin.Partition, b.Origin.Sequences[row], b.Origin.Rows[row])
}

// metaColumns gives, once a batch, its origin as the columns of the meta section.
type metaColumns struct {
	partitions []int32
	sequences  []int64
	cols       [3]frame.Column
}

func (m *metaColumns) columns(b *batch.Batch) []frame.Column {
	if b.Origin == nil {
		return nil // not a first hop
	}
	n := b.Physical()
	m.partitions, m.sequences = m.partitions[:0], m.sequences[:0]
	for i := range n {
		m.partitions = append(m.partitions, b.Origin.Partition)
		m.sequences = append(m.sequences, int64(b.Origin.Sequences[i]))
	}
	s := frame.MetaSchema()
	m.cols[0] = frame.Fixed(&s.Fields[0].Type, m.partitions, nil)
	m.cols[1] = frame.Fixed(&s.Fields[1].Type, m.sequences, nil)
	m.cols[2] = frame.Fixed(&s.Fields[2].Type, b.Origin.Rows, nil)
	return m.cols[:]
}
