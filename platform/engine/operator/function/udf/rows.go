package udf

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// input is one input of the function, with the batch columns that it declares.
type input struct {
	number  int   // the index among the function's inputs
	columns []int // declared column -> column of the batch
	keyer   *batch.Keyer
	keyCols []int
	view    []frame.Column
	keys    []frame.Column
}

// bind finds the columns that the function declares among those of the operator's inputs.
func (r *runner) bind(p part) error {
	if len(r.ctx.Inputs) != p.operatorInputs {
		return fmt.Errorf("function %s declares %d inputs, but %d are connected", r.function.Name, p.operatorInputs, len(r.ctx.Inputs))
	}
	for i := p.from; i < p.to; i++ {
		in, err := r.bindInput(i, r.ctx.Inputs[i-p.from])
		if err != nil {
			return err
		}
		r.inputs = append(r.inputs, in)
	}
	return nil
}

// bindInput maps the declared columns of input i to the columns of its rows.
func (r *runner) bindInput(i int, have *schema.Schema) (input, error) {
	f, want := r.function, r.sig.Inputs[i]
	in := input{number: i, view: make([]frame.Column, len(want.Fields))}
	for j := range want.Fields {
		at := have.Index(want.Fields[j].Name)
		if at < 0 || !fits(have.Fields[at].Type, want.Fields[j].Type) {
			return in, fmt.Errorf("input %d of function %s requires column %s, which is missing from the input columns %s", i, f.Name, want.Fields[j].Name, have)
		}
		in.columns = append(in.columns, at)
	}
	if r.sig.Key == nil {
		return in, nil
	}
	in.keys = make([]frame.Column, len(f.Inputs[i].Key))
	for _, name := range f.Inputs[i].Key {
		in.keyCols = append(in.keyCols, want.Index(name))
	}
	var err error
	if in.keyer, err = batch.NewKeyer(have, f.Inputs[i].Key); err == nil {
		in.keyer.Narrow()
	}
	return in, err
}

// fits reports whether a column can be passed without a conversion. The types must be equal, except that a non-nullable
// column also fits a nullable one.
func fits(have, want schema.Type) bool {
	if want.Nullable {
		have.Nullable = true
	}
	return have.Equal(&want)
}

// encodeKeys encodes the keys of a batch in the input's keyer, and rejects the rows that are overdue or whose keys are too large. It takes over
// the reference to b, and returns the remaining rows.
func (r *runner) encodeKeys(in int, b *batch.Batch) (*batch.Batch, error) {
	if r.sig.Key == nil {
		return b, nil
	}
	b, err := r.inputs[in].keyer.EncodeFitting(b, r.refuseKey)
	if err != nil {
		return nil, err
	}
	return r.rejectOverdue(in, b)
}

// process calls the function for the rows of a batch, which it releases.
func (r *runner) process(in int, b *batch.Batch) error {
	b, err := r.encodeKeys(in, b)
	if err != nil {
		return err
	}
	defer b.Release()
	src := &r.inputs[in]
	r.clock = r.ctx.Clock()
	if r.sig.Key != nil {
		keys := state.Keys{Bytes: src.keyer.Keys.Bytes, Offsets: src.keyer.Keys.Offsets}
		r.rows.slots = r.ctx.State.Resolve(keys, src.keyer.Hashes, r.rows.slots[:0])
	}
	err = r.handleRows(src, b)
	r.hooks.publish()
	return err
}

// handleRow calls the function for a batch with one row, whose key has the given slot.
func (r *runner) handleRow(src *input, b *batch.Batch, slot state.Slot) error {
	r.rows.slots = append(r.rows.slots[:0], slot)
	return r.handleRows(src, b)
}

// handleRows calls the function for rows whose slots are in r.rows.slots.
func (r *runner) handleRows(src *input, b *batch.Batch) error {
	for i, c := range src.columns {
		src.view[i] = b.Columns[c]
		// The function's own type decides nullability in the frame.
		src.view[i].Type = &r.sig.Inputs[src.number].Fields[i].Type
	}
	for i, c := range src.keyCols {
		src.keys[i] = src.view[c]
		src.keys[i].Type = &r.sig.Key.Fields[i].Type
	}
	r.rows.src, r.rows.b = src, b
	if r.sig.Positions {
		r.rows.meta = r.rows.positions.columns(b)
	}
	return r.work(&r.rows, b.Len())
}

// rowCauses are the rows of one batch.
type rowCauses struct {
	r     *runner
	src   *input
	b     *batch.Batch
	slots []state.Slot // of its rows' keys

	meta      []frame.Column // where the rows were read, if the function requires that
	positions metaColumns
	pick      []int32 // the physical rows of the call
	firstRow  []int32 // a physical row for each key of the call
}

func (c *rowCauses) prepare(from, n int) {
	r, call, src := c.r, &c.r.call, c.src
	c.pick = c.pick[:0]
	for i := from; i < from+n; i++ {
		c.pick = append(c.pick, int32(c.b.Row(i)))
	}
	call.Clock, call.Seed = r.clock, r.rng.Uint64()
	call.Input, call.Rows, call.Columns, call.Selection = src.number, c.b.Physical(), src.view, c.pick
	if c.b.Sel == nil && n == call.Rows {
		call.Selection = nil // the columns are copied whole
	}
	call.Times, call.Kinds, call.Causes, call.Meta = c.b.Times, c.b.Kinds, nil, c.meta
	call.Slots, call.RowSlots = 0, nil
	if r.sig.Key == nil {
		return
	}
	r.table.Fill(c.slots[from : from+n])
	c.firstRow = c.firstRow[:0]
	for _, i := range r.table.First {
		c.firstRow = append(c.firstRow, c.pick[i])
	}
	call.Slots, call.RowSlots = len(r.table.Slots), r.table.Numbers
	call.Keys, call.KeySelection = src.keys, c.firstRow
	r.fetchStates(r.table.Slots, n)
}

func (c *rowCauses) deliver(selection [][]int32) error { return c.r.emitOutputs(c, selection) }

func (c *rowCauses) times(out []int64, causes []uint32) {
	if c.b.Times == nil {
		for i := range out {
			out[i] = batch.NoTime
		}
		return
	}
	pick, times := c.pick, c.b.Times
	for i, cause := range causes {
		out[i] = times[pick[cause]]
	}
}

// most limits a call by its measured time, by the size of its rows and state, and by its writes to hosted state.
func (c *rowCauses) most() int {
	size := 0
	view := c.src.view
	for i := range view {
		size += view[i].Size()
	}
	perRow := size/max(c.b.Physical(), 1) + c.r.statePerRow + 1
	return max(1, min(c.r.rowsPerCall, aimBytesPerCall/perRow, c.r.hosted.most()))
}

func (c *rowCauses) refuse(i int, why *refusal) error { return c.r.hooks.fail(c.b, c.b.Row(i), why) }

// fetchStates lends the call the framed state of its keys, by reference.
func (r *runner) fetchStates(slots []state.Slot, causes int) {
	size := 0
	r.numbered.begin()
	for id := range r.sig.States {
		if !r.sig.States[id].Framed {
			continue
		}
		v := &r.call.States[id]
		v.Values = v.Values[:0]
		state.Warm(r.ctx.State, slots, state.ID(id))
		for _, s := range slots {
			value, ok := r.hooks.values.Get(s, state.ID(id))
			if ok && value == nil {
				value = emptyValue
			}
			if !ok {
				value = nil
			} else {
				value = r.numbered.own(state.ID(id), value)
			}
			v.Values = append(v.Values, value)
			size += len(value)
		}
	}
	r.statePerRow = size / causes
}

var emptyValue = []byte{}
