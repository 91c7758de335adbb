package hashagg

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

// pairColumns are the columns of the pairs that distinct deduplicates.
var pairColumns = []string{"group", "value"}

// distinct computes one DISTINCT aggregate, by passing each pair of a group number and a value to the plain aggregate
// once. The pairs spill separately from the groups, so even a single group can have more values than fit in memory.
type distinct struct {
	accumulators  *accumulators
	seen          index
	value, filter int // columns of the input; filter is -1 if there is none

	sequence         hashkey.Sequence
	rows, byRow, ids []int32
}

func newDistinct(ctx *operator.Context, call aggfunc.Call) (*distinct, error) {
	in := ctx.Inputs[0]
	d := &distinct{value: in.Index(call.Column), filter: in.Index(call.Filter)}
	pairs, err := schema.New(schema.Field{Name: pairColumns[0], Type: schema.Of(schema.Int32)}, schema.Field{Name: pairColumns[1], Type: in.Fields[d.value].Type})
	if err != nil {
		return nil, err
	}
	call.Column, call.Filter, call.Distinct = pairColumns[1], "", false
	d.seen = newIndex(ctx, pairs, pairColumns, 0)
	d.accumulators, err = newAccumulators([]aggfunc.Call{call}, pairs)
	return d, err
}

func (d *distinct) add(b *batch.Batch, rows, groups []int32) error {
	d.rows, d.byRow = d.rows[:0], slices.Grow(d.byRow[:0], b.Physical())[:b.Physical()]
	for i, row := range rows {
		if d.filter < 0 || !b.Columns[d.filter].Null(int(row)) && b.Columns[d.filter].Bool(int(row)) {
			d.rows, d.byRow[row] = append(d.rows, row), groups[i]
		}
	}
	return d.addPairs(&d.seen, []frame.Column{frame.Fixed(&d.seen.schema.Fields[0].Type, d.byRow, nil), b.Columns[d.value]}, d.rows)
}

func (d *distinct) addPairs(seen *index, pairs []frame.Column, rows []int32) error {
	if _, _, err := seen.lookup(pairs, rows); err != nil {
		return err
	}
	added, groups := seen.table.Added(), pairs[0].Int32s()
	d.ids = d.ids[:0]
	for _, row := range added {
		d.ids = append(d.ids, groups[row])
	}
	if err := d.accumulators.add(pairs, added, d.ids); err != nil {
		return err
	}
	return seen.account(0)
}

// finish adds the pairs that were written to disk.
func (d *distinct) finish() error { return d.addOverflow(&d.seen) }

func (d *distinct) addOverflow(seen *index) error {
	seen.release()
	return seen.eachOverflow(func(partition *spill.Buffer) error {
		next := newIndex(seen.ctx, seen.schema, pairColumns, seen.depth+1)
		defer next.close()
		if err := partition.Drain(func(b *batch.Batch) error { return d.addPairs(&next, b.Columns, d.sequence.Of(b)) }); err != nil {
			return err
		}
		return d.addOverflow(&next)
	})
}
