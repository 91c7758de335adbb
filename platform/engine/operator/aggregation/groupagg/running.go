package groupagg

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// Running makes the output a sequence of running totals, as a pipeline file defines it. The results follow the order of
// the input and have its event times, the halves of an update are adjacent, and a row that the calls reject has no effect.
type Running struct {
	// PerRow emits a result for each row. Otherwise, a group has one result per batch.
	PerRow bool `json:"per_row,omitempty" lineage:"tuning"`
	// Appends emits each new result as an insert, even if its group has become empty, and retracts nothing.
	Appends bool `json:"appends,omitempty"`
}

// runningShape describes what the layout of the accumulators depends on besides the calls. SQL does not require it,
// because its operators change their IDs with their input.
func (c *Config) runningShape(in *schema.Schema) (shape string) {
	for _, call := range c.Calls {
		if at := in.Index(call.Column); at >= 0 && call.Fn != "COUNT" {
			exact := call.Fn == "MIN" || call.Fn == "MAX" || isFloat(in.Fields[at].Type.Kind)
			shape += fmt.Sprintf("%s %t;", in.Fields[at].Type, c.Changes && exact)
		}
	}
	return shape
}

func isFloat(k schema.Kind) bool { return k == schema.Float32 || k == schema.Float64 }

// appendKey appends the key of a row. With running totals, no expression upstream has made a zero positive.
func (o *Operator) appendKey(b *batch.Batch, row int) {
	for i, at := range o.keys {
		c, out := &b.Columns[at], o.out.Column(i)
		switch {
		case !o.floatKey || !isFloat(c.Type.Kind) || c.Null(row) || c.FloatAt(row) != 0:
			out.AppendFrom(c, row)
		case c.Type.Kind == schema.Float32:
			out.AppendFloat32(0)
		default:
			out.AppendFloat64(0)
		}
	}
}

// updateRunning applies a batch whose groups are loaded, and emits its running totals.
func (o *Operator) updateRunning(b *batch.Batch) (err error) {
	if !slices.Contains(o.rows.Signs, -1) {
		o.rows.Signs = nil
	} else if !o.config.Changes {
		return &native.RowError{Text: "received a retraction, but the input was planned as append-only; apply the pipeline again", Permanent: true}
	}
	o.refused = false
	switch running := o.config.Running; {
	case !running.PerRow:
		err = o.updateGroups(b)
	case running.Appends && !o.floatKey && !o.set.UsesMaps() && o.set.CannotFail(&o.rows):
		err = o.appendTotals(b)
	default:
		err = o.updateRows(b)
	}
	if err != nil {
		return err
	}
	o.forget()
	return operator.Flush(o.ctx.Output, o.out)
}

// appendTotals is updateRows for inserts whose results have a fixed width.
func (o *Operator) appendTotals(b *batch.Batch) error {
	for i, c := range o.keys {
		o.out.Column(i).AppendRows(&b.Columns[c], o.rows.Rows)
	}
	for _, row := range o.rows.Rows {
		o.out.EndRow(b.Time(int(row)))
	}
	return o.set.AddRunning(&o.rows, o.out, len(o.keys))
}

// updateRows emits the change of each row.
func (o *Operator) updateRows(b *batch.Batch) error {
	for i, g := range o.rows.Groups {
		o.pending = append(o.pending[:0], int32(i))
		if err := o.change(b, g, b.Time(int(o.rows.Rows[i])), o.pending); err != nil {
			return err
		}
	}
	return nil
}

// updateGroups emits one change per group, with the latest time of its rows.
func (o *Operator) updateGroups(b *batch.Batch) error {
	if o.config.Running.Appends && o.set.CannotFail(&o.rows) {
		return o.appendGroups(b)
	}
	// The rows of each group are linked in their order, so that the old result can be written immediately before the new one.
	next := slices.Grow(o.next[:0], len(o.rows.Groups))[:len(o.rows.Groups)]
	head := slices.Grow(o.head[:0], len(o.rows.Accs))[:len(o.rows.Accs)]
	o.next, o.head = next, head
	clear(head)
	for i, g := range slices.Backward(o.rows.Groups) {
		next[i], head[g] = head[g], int32(i+1)
	}
	for g := range head {
		time := batch.NoTime
		o.pending = o.pending[:0]
		for i := head[g] - 1; i >= 0; i = next[i] - 1 {
			o.pending, time = append(o.pending, i), max(time, b.Time(int(o.rows.Rows[i])))
		}
		if err := o.change(b, uint32(g), time, o.pending); err != nil {
			return err
		}
	}
	return nil
}

// appendGroups is updateGroups for inserts that cannot be rejected.
func (o *Operator) appendGroups(b *batch.Batch) error {
	if err := o.set.Add(&o.rows); err != nil {
		return err
	}
	o.times = o.times[:0]
	for range o.rows.Accs {
		o.times = append(o.times, batch.NoTime)
	}
	for i, g := range o.rows.Groups {
		o.times[g] = max(o.times[g], b.Time(int(o.rows.Rows[i])))
	}
	for g, time := range o.times {
		if err := o.writeResult(b, uint32(g), o.rows.GroupMaps); err != nil {
			return err
		}
		o.out.EndRow(time)
		if err := o.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// change applies rows of one group, given by their indexes in the batch, and writes the change of its result.
func (o *Operator) change(b *batch.Batch, g uint32, time int64, rows []int32) error {
	acc, appends := o.rows.Accs[g], o.config.Running.Appends
	retracts := !appends && aggfunc.Count(acc) > 0
	if retracts {
		if err := o.writeResult(b, g, o.rows.GroupMaps); err != nil {
			return err
		}
	}
	changed := false
	for _, i := range rows {
		ok, err := o.accepts(b, int(i))
		if ok {
			changed, err = true, o.set.AddRow(&o.rows, int(i))
		}
		if err != nil {
			return err
		}
	}
	kind := batch.Insert
	switch {
	case !changed:
		o.out.Cancel()
		return nil
	case !appends && aggfunc.Count(acc) == 0:
		if retracts {
			o.out.EndChange(time, batch.Delete)
		}
		return o.flushIfFull()
	case retracts:
		o.out.EndChange(time, batch.UpdateBefore)
		kind = batch.UpdateAfter
	}
	if err := o.writeResult(b, g, o.rows.GroupMaps); err != nil {
		return err
	}
	if appends {
		o.out.EndRow(time)
	} else {
		o.out.EndChange(time, kind)
	}
	return o.flushIfFull()
}

// accepts reports whether row i can be applied. If it cannot, it becomes a dead letter or fails the job.
func (o *Operator) accepts(b *batch.Batch, i int) (bool, error) {
	problem := o.set.Check(&o.rows, i)
	switch {
	case problem == nil:
		return true, nil
	case problem.Permanent:
		return false, problem
	}
	o.refused = true
	return false, o.ctx.Refuse(problem.Text, b, int(o.rows.Rows[i]))
}

func (o *Operator) flushIfFull() error {
	if !o.out.Full() {
		return nil
	}
	return operator.Flush(o.ctx.Output, o.out)
}
