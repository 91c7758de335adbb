package udf

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// input is one input of the function: which columns of the batch it declared.
type input struct {
	number  int   // of the function's
	columns []int // declared column -> column of the batch
	keyer   *batch.Keyer
	keyCols []int
	view    []frame.Column
	keys    []frame.Column
}

// bind finds the columns that the function declares among those that come.
func (o *Operator) bind(f *manifest.Function, from, to int) error {
	wired := to - from
	if o.copies != nil {
		wired++ // the changes of broadcast states come last
	}
	if len(o.ctx.Inputs) != wired {
		return fmt.Errorf("function %s declares %d inputs, but %d are connected", f.Name, wired, len(o.ctx.Inputs))
	}
	for i := from; i < to; i++ {
		in, err := o.bindInput(f, i, o.ctx.Inputs[i-from])
		if err != nil {
			return err
		}
		o.inputs = append(o.inputs, in)
	}
	o.outputs = make([]output, len(o.sig.Outputs))
	return nil
}

// bindInput maps the declared columns of input i to the columns of its rows.
func (o *Operator) bindInput(f *manifest.Function, i int, have *schema.Schema) (input, error) {
	want := o.sig.Inputs[i]
	in := input{number: i, view: make([]frame.Column, len(want.Fields))}
	for j := range want.Fields {
		at := have.Index(want.Fields[j].Name)
		if at < 0 || !fits(have.Fields[at].Type, want.Fields[j].Type) {
			return in, fmt.Errorf("input %d of function %s requires column %s, which is missing from the input columns %s", i, f.Name, want.Fields[j].Name, have)
		}
		in.columns = append(in.columns, at)
	}
	if o.sig.Key == nil {
		return in, nil
	}
	in.keys = make([]frame.Column, len(f.Inputs[i].Key))
	for _, name := range f.Inputs[i].Key {
		in.keyCols = append(in.keyCols, want.Index(name))
	}
	var err error
	in.keyer, err = batch.NewKeyer(have, f.Inputs[i].Key)
	return in, err
}

// fits says whether a column can be handed on without a conversion: the same
// type, or the same without nulls where nulls are allowed.
func fits(have, want schema.Type) bool {
	if want.Nullable {
		have.Nullable = true
	}
	return have.Equal(&want)
}

// Process calls the function for the batch's rows, in as many calls as it takes.
func (o *Operator) Process(in int, b *batch.Batch) error {
	if o.codes != nil {
		return o.codes.process(in, b)
	}
	if in == len(o.inputs) {
		o.call.Broadcast = versions.Add(1)
		if err := o.copies.take(b); err != nil || o.awaiter == nil {
			return err
		}
		return o.awaiter.advance()
	}
	src := &o.inputs[in]
	if o.sig.Key != nil {
		var err error
		if b, err = src.keyer.EncodeFitting(b, o.refuseKey); err != nil {
			return err
		}
	}
	defer b.Release()
	if o.awaiter != nil {
		return o.awaiter.addRows(in, b)
	}
	if o.workflows != nil {
		return o.workflows.process(b)
	}
	o.clock = o.ctx.Clock()
	if o.sig.Key != nil {
		keys := state.Keys{Bytes: src.keyer.Keys.Bytes, Offsets: src.keyer.Keys.Offsets}
		o.resolved = o.ctx.State.Resolve(keys, src.keyer.Hashes, o.resolved[:0])
	}
	err := o.handleRows(src, b)
	o.meter()
	return err
}

// handleRows calls the function for rows whose slots are in o.resolved.
func (o *Operator) handleRows(src *input, b *batch.Batch) error {
	for i, c := range src.columns {
		src.view[i] = b.Columns[c]
		// The function's own type decides nullability in the frame.
		src.view[i].Type = &o.sig.Inputs[src.number].Fields[i].Type
	}
	for i, c := range src.keyCols {
		src.keys[i] = src.view[c]
		src.keys[i].Type = &o.sig.Key.Fields[i].Type
	}
	o.rows = rowCauses{o: o, src: src, b: b}
	if o.sig.Positions {
		o.rows.meta = o.meta.columns(b)
	}
	return o.work(&o.rows, b.Len())
}

// rowCauses are the rows of one batch as causes of calls.
type rowCauses struct {
	o   *Operator
	src *input
	b   *batch.Batch

	meta []frame.Column // where the rows were read, if the function asks
}

// prepare describes n rows, from the given one on, in o.call.
func (r *rowCauses) prepare(from, n int) {
	o, c := r.o, &r.o.call
	src := r.src
	o.pick = o.pick[:0]
	for i := from; i < from+n; i++ {
		o.pick = append(o.pick, int32(r.b.Row(i)))
	}
	c.Clock, c.Seed = o.clock, o.rng.Uint64()
	c.Input, c.Rows, c.Columns, c.Selection = src.number, r.b.Physical(), src.view, o.pick
	if r.b.Sel == nil && n == c.Rows {
		c.Selection = nil // the whole batch: columns are copied as they lie
	}
	c.Times, c.Kinds, c.Causes, c.Meta = r.b.Times, r.b.Kinds, nil, r.meta
	c.Slots, c.RowSlots = 0, nil
	if o.keeper != nil {
		o.keeper.resolve()
		o.hosted.room = o.keeper.room()
	}
	if o.sig.Key == nil {
		return
	}
	o.table.Fill(o.resolved[from : from+n])
	o.firstRow = o.firstRow[:0]
	for _, i := range o.table.First {
		o.firstRow = append(o.firstRow, o.pick[i])
	}
	c.Slots, c.RowSlots = len(o.table.Slots), o.table.Numbers
	c.Keys, c.KeySelection = src.keys, o.firstRow
	o.fetchStates(o.table.Slots, n)
}

// times are the event times of causes of the call.
func (r *rowCauses) times(out []int64, causes []uint32) {
	if r.b.Times == nil {
		for i := range out {
			out[i] = batch.NoTime
		}
		return
	}
	pick, times := r.o.pick, r.b.Times
	for i, cause := range causes {
		out[i] = times[pick[cause]]
	}
}

// most is how many rows the next call takes: by measured time, by bytes of rows
// and state, and by writes of hosted state.
func (r *rowCauses) most() int {
	size := 0
	view := r.src.view
	for i := range view {
		size += view[i].Size()
	}
	perRow := size/max(r.b.Physical(), 1) + r.o.statePerRow + 1
	return max(1, min(r.o.rowsPerCall, aimBytesPerCall/perRow, r.o.hosted.most()))
}

// refuseKey takes out a row whose key is over the limit.
func (o *Operator) refuseKey(reason string, b *batch.Batch, row int) error {
	return o.refuse(b, row, &refusal{reason: reason})
}

// refuse takes a row out: to the dead letters, or the job fails.
func (r *rowCauses) refuse(i int, why *refusal) error {
	row := r.b.Row(i)
	if err := r.o.refuse(r.b, row, why); err != nil || r.o.config.Address == "" {
		return err
	}
	return r.o.answerRefusal(why.reason, r.b, row)
}

// fetchStates lends the call the framed state of its keys, by reference.
func (o *Operator) fetchStates(slots []state.Slot, causes int) {
	size := 0
	o.numbered.begin()
	for id := range o.sig.States {
		if !o.sig.States[id].Framed {
			continue
		}
		v := &o.call.States[id]
		v.Values = v.Values[:0]
		state.Warm(o.ctx.State, slots, state.ID(id))
		for _, s := range slots {
			value, ok := o.ctx.State.Get(s, state.ID(id))
			if o.replay != nil {
				value, ok = o.replay.pin(hostedPlace{id: state.ID(id)}, nil, value, ok)
			}
			if ok && value == nil {
				value = emptyValue
			}
			if !ok {
				value = nil
			} else {
				value = o.numbered.own(state.ID(id), value)
			}
			v.Values = append(v.Values, value)
			size += len(value)
		}
	}
	o.statePerRow = size / causes
}

var emptyValue = []byte{}
