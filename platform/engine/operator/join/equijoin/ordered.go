package equijoin

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// With Config.Ordered, each row is one entry of its key's list, in arrival order:
//
//	| event time 8 | the row, packed |

// withTimes identifies such a state in the job graph.
const withTimes = "sql join rows with times"

// orderedSide holds the columns of an input that an ordered join stores and emits.
type orderedSide struct {
	from    []int
	columns []frame.Column
	format  *packed.Format
}

// emitted returns the columns of an input that are part of the output.
func (c *Config) emitted(side int, in *schema.Schema) []schema.Field {
	return slices.DeleteFunc(slices.Clone(in.Fields), func(f schema.Field) bool {
		return c.Ordered && side == 1 && slices.Contains(c.RightKey, f.Name)
	})
}

func (o *Operator) openOrdered() {
	for i, in := range o.ctx.Inputs {
		s := &o.ordered[i]
		fields := o.config.emitted(i, in)
		for _, f := range fields {
			s.from = append(s.from, in.Index(f.Name))
		}
		s.format = packed.NewWithSignedZero(&schema.Schema{Fields: fields})
	}
}

// takeOrdered joins the rows of a batch one by one. Their slots are already resolved.
func (o *Operator) takeOrdered(input int, b *batch.Batch) error {
	s, own := &o.ordered[input], o.sides[input]
	s.columns = s.columns[:0]
	for _, at := range s.from {
		s.columns = append(s.columns, b.Columns[at])
	}
	defer clear(s.columns)
	for i, slot := range o.slots {
		row := b.Row(i)
		if own.nullKey(b, row) {
			continue
		}
		own.row = s.format.Append(binary.LittleEndian.AppendUint64(own.row[:0], uint64(b.Time(row))), s.columns, row)
		applied, err := o.applyOrdered(own, slot, b, row)
		if applied {
			err = o.matchOrdered(input, slot, b, row)
		}
		if err != nil {
			return err
		}
	}
	return o.flush()
}

// applyOrdered appends the current row to its list, or removes the oldest equal row if it is a retraction.
func (o *Operator) applyOrdered(own *side, slot state.Slot, b *batch.Batch, row int) (applied bool, err error) {
	if len(own.row) > state.MaxValueBytes {
		return false, o.ctx.Refuse(tooLong(len(own.row)), b, row)
	}
	if kind := b.Kind(row); kind == batch.Insert || kind == batch.UpdateAfter {
		if err := o.ctx.State.AppendEntry(slot, own.id, own.row); err != nil {
			return false, fmt.Errorf("cannot store a join row: %w", err)
		}
		return true, nil
	}
	cursor := &o.appended.cursors[own.number]
	cursor.Begin(o.ctx.State, slot, own.id, nil)
	for key, stored, ok := cursor.Next(); ok; key, stored, ok = cursor.Next() {
		if bytes.Equal(stored[timeBytes:], own.row[timeBytes:]) {
			own.key = append(own.key[:0], key...)
			o.ctx.State.DeleteEntry(slot, own.id, own.key)
			return true, nil
		}
	}
	if o.config.TTLMs[own.number] > 0 {
		return false, nil // the row has expired
	}
	return false, o.ctx.Refuse(fmt.Sprintf("the %s input is not a consistent changelog: it retracts a row that was never inserted", sideNames[own.number]), b, row)
}

// matchOrdered pairs the current row with the rows of the other side. A pair has the row's kind and the later time.
func (o *Operator) matchOrdered(input int, slot state.Slot, b *batch.Batch, row int) error {
	other := 1 - input
	first := [sides]int{0, len(o.ordered[0].from)}
	cursor := &o.appended.cursors[other]
	cursor.Begin(o.ctx.State, slot, state.ID(other), nil)
	for _, stored, ok := cursor.Next(); ok; _, stored, ok = cursor.Next() {
		for i := range o.ordered[input].columns {
			o.out.Column(first[input]+i).AppendFrom(&o.ordered[input].columns[i], row)
		}
		if err := o.ordered[other].format.Read(stored[timeBytes:], o.out.Rows, first[other]); err != nil {
			return fmt.Errorf("cannot read a join row: %w", err)
		}
		if time := max(b.Time(row), int64(binary.LittleEndian.Uint64(stored))); o.config.changes() {
			o.out.EndChange(time, b.Kind(row))
		} else {
			o.out.EndRow(time)
		}
		if o.out.Full() {
			if err := o.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}
