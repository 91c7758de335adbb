// Package groupagg is the native operator for GROUP BY. It maintains the aggregates of each group
// and emits their changes once per batch. Its input can be a changelog.
package groupagg

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// Operator groups one input.
type Operator struct {
	ctx    *operator.Context
	config Config
	keyer  *batch.Keyer
	set    *aggfunc.Set
	keys   []int // the input columns that are part of the output
	out    *batch.Builder

	sequence hashkey.Sequence
	table    keytable.Table
	resolver *keytable.Resolver
	rows     aggfunc.Rows
	kept     *aggfunc.StateMaps
	signs    []int8
	had      []bool // by group: it had a result before the batch

	written     []uint32 // the groups whose results write appends
	writtenRows []int32  // a row of each

	renewing *aggfunc.Renewing // nil if there are no maps with a TTL

	clock   *trigger.Clock // nil if there is no window
	keyRows *frame.Builder
	hidden  []bool // by group: its window has no result yet; nil unless windows have several results

	answered bool // a global aggregate has emitted its final result
	started  bool // Woken has run

	folders aggfunc.Folders // nil if UDFs are not available
	refused bool            // the calls have rejected rows of the batch

	pending, next, head []int32 // of running totals: indexes of rows
	times               []int64 // likewise: the latest time of each group
	floatKey            bool    // likewise: a key column is a floating-point number
}

var (
	_ operator.Async    = (*Operator)(nil)
	_ operator.Preparer = (*Operator)(nil)
)

// New returns the operator.
func New() *Operator { return &Operator{} }

// With returns an operator that supports user-defined aggregates.
func With(f aggfunc.Folders) *Operator { return &Operator{folders: f} }

// Prepare compiles the modules of the user-defined aggregates.
func (o *Operator) Prepare(ctx context.Context, config json.RawMessage) error {
	return aggfunc.Prepare(ctx, o.folders, config)
}

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.answered = ctx, wasAnswered(ctx.Restored)
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("an aggregation requires one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	in := ctx.Inputs[0]
	out, set, err := o.config.build(in, ctx.Key[0])
	if err != nil {
		return err
	}
	if o.keyer, err = batch.NewKeyer(in, ctx.Key[0]); err != nil {
		return err
	}
	for _, name := range ctx.Key[0][o.config.Hidden:] {
		o.keys = append(o.keys, in.Index(name))
		o.floatKey = o.floatKey || o.config.Running != nil && isFloat(in.Fields[in.Index(name)].Type.Kind)
	}
	o.resolver = keytable.NewResolver(o.keyer, in, ctx.Key[0])
	set.SetMemory(ctx.Memory)
	o.set, o.out = set, batch.NewBuilder(out)
	if err := set.Bind(ctx, o.folders); err != nil {
		return err
	}
	next := accumulators + 1
	if set.Valued() {
		o.rows.Values = &aggfunc.Values{Backend: ctx.State, ID: next}
		next++
	}
	if set.UsesMaps() {
		o.kept = &aggfunc.StateMaps{Backend: ctx.State, ID: next}
		o.rows.GroupMaps = o.kept
	}
	if o.config.Closes == "" && !o.config.AtEnd {
		o.openExpiry()
		if o.config.Always {
			ctx.Wake()
		}
		return nil
	}
	keys, err := in.Project(ctx.Key[0]...)
	if err != nil {
		return err
	}
	if o.keyRows = frame.NewBuilder(keys); o.config.AtEnd {
		return nil
	}
	if o.clock, err = trigger.New(ctx.Inputs, []string{o.config.Closes}, ctx.Restored); err == nil {
		o.clock.SetEmit(o.config.Emit)
	}
	return err
}

// Process adds a batch to its groups.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	if o.clock != nil {
		var err error
		if b, err = o.clock.Open(o.ctx, 0, b); err != nil {
			return err
		}
	}
	b, err := o.fitting(b)
	if err != nil {
		return err
	}
	if b, err = o.resolver.Resolve(&o.table, o.ctx.State, b, o.ctx.Refuse); err != nil {
		return err
	}
	defer b.Release()
	if b.Len() == 0 {
		return nil
	}
	o.begin(b)
	if o.config.Running != nil {
		return o.updateRunning(b)
	}
	if o.config.Emit.Updates() {
		o.armUpdating(b)
	}
	if !o.config.final() {
		return o.update(b)
	}
	if o.clock != nil {
		o.arm(b)
	}
	if err := o.add(b, &o.rows); err != nil {
		return err
	}
	if o.config.Immediate {
		return o.emitNewGroups(b)
	}
	if o.clock == nil {
		o.forget()
	}
	return nil
}

// add applies rows to their accumulators, except those that a user-defined aggregate rejects.
func (o *Operator) add(b *batch.Batch, rows *aggfunc.Rows) (err error) {
	if o.config.Partial != "" {
		return o.mergePartial(rows)
	}
	if o.set.Folds() {
		if o.refused, err = aggfunc.Choose(o.set, rows, b, o.ctx); err != nil {
			return err
		}
	}
	return o.set.Add(rows)
}

// update applies a batch and emits the changes of its groups.
func (o *Operator) update(b *batch.Batch) error {
	if err := o.write(b, batch.UpdateBefore, o.rows.GroupMaps); err != nil {
		return err
	}
	rows, err := o.skipExpired(b)
	if err != nil {
		return err
	}
	if err := o.add(b, rows); err != nil {
		return err
	}
	if err := o.writeAfter(b); err != nil {
		return err
	}
	if err := o.emit(); err != nil {
		return err
	}
	o.forget()
	return nil
}

// fitting rejects rows whose values cannot be stored. It takes ownership of b.
func (o *Operator) fitting(b *batch.Batch) (*batch.Batch, error) {
	if !o.set.LimitsValues() {
		return b, nil
	}
	refused := 0
	for i := range b.Len() {
		if why := o.set.Refuses(b.Columns, b.Row(i), o.ctx.NarrowKeys); why != "" {
			refused++
		}
	}
	if refused == 0 {
		return b, nil
	}
	v := b.View()
	kept := make([]int32, 0, b.Len()-refused)
	for i := range b.Len() {
		row := b.Row(i)
		if why := o.set.Refuses(b.Columns, row, o.ctx.NarrowKeys); why == "" {
			kept = append(kept, int32(row))
		} else if err := o.ctx.Refuse(why, b, row); err != nil {
			v.Release()
			return nil, err
		}
	}
	copy(v.Select(len(kept)), kept)
	return v, nil
}

// begin loads the accumulators of the batch's groups.
func (o *Operator) begin(b *batch.Batch) {
	s := o.ctx.State
	state.Warm(s, o.table.Slots, accumulators)
	r := &o.rows
	r.Columns, r.Groups, r.Rows, r.Accs, r.Signs = b.Columns, o.table.Numbers, r.Rows[:0], r.Accs[:0], nil
	o.had = o.had[:0]
	for _, slot := range o.table.Slots {
		isNew := false
		if o.config.keepsEmpty() {
			_, stored := s.Get(slot, accumulators)
			isNew = !stored
		}
		if o.set.Extended() {
			o.extend(slot)
		}
		acc := s.Mutable(slot, accumulators, o.set.Width())
		r.Accs, o.had = append(r.Accs, acc), append(o.had, !isNew && o.hasResult(acc))
	}
	r.Rows = append(r.Rows, o.sequence.Of(b)...)
	if b.Kinds != nil {
		o.signs = o.signs[:0]
		for _, row := range r.Rows {
			sign := int8(1)
			if k := b.Kinds[row]; k == batch.UpdateBefore || k == batch.Delete {
				sign = -1
			}
			o.signs = append(o.signs, sign)
		}
		r.Signs = o.signs
	}
	if o.kept != nil {
		o.kept.Slots = o.table.Slots
	}
	if r.Values != nil {
		r.Values.Groups = o.table.Slots
	}
}

// extend widens accumulators that were stored before calls were added, because Mutable would discard them.
func (o *Operator) extend(slot state.Slot) {
	if stored, ok := o.ctx.State.Get(slot, accumulators); ok && len(stored) < o.set.Width() {
		extended := o.set.Extend(stored)
		copy(o.ctx.State.Mutable(slot, accumulators, len(extended)), extended)
	}
}

// hasResult reports whether a group with these accumulators is part of the output.
func (o *Operator) hasResult(acc []byte) bool {
	n := aggfunc.Count(acc)
	return n > 0 || n == 0 && o.config.keepsEmpty()
}

// write appends the result of every group that has rows. It is called before the batch is applied for the old results,
// and afterward for the new ones.
func (o *Operator) write(b *batch.Batch, kind batch.Kind, groupMaps aggfunc.GroupMaps) error {
	o.written, o.writtenRows = o.written[:0], o.writtenRows[:0]
	for g, acc := range o.rows.Accs {
		if !o.hasResult(acc) || kind == batch.UpdateBefore && !o.had[g] || o.hidden != nil && o.hidden[g] {
			continue
		}
		as := kind
		if kind == batch.UpdateAfter && !o.had[g] {
			as = batch.Insert
		}
		o.written, o.writtenRows = append(o.written, uint32(g)), append(o.writtenRows, int32(b.Row(int(o.table.First[g]))))
		o.out.EndChange(batch.NoTime, as)
	}
	for i, at := range o.keys {
		o.out.Column(i).AppendRows(&b.Columns[at], o.writtenRows)
	}
	return o.set.WriteGroups(o.rows.Accs, groupMaps, o.written, o.out, len(o.keys))
}

// writeResult appends the key and the results of a group of the batch. The caller ends the row.
func (o *Operator) writeResult(b *batch.Batch, g uint32, groupMaps aggfunc.GroupMaps) error {
	o.appendKey(b, b.Row(int(o.table.First[g])))
	return o.set.Write(o.rows.Accs[g], groupMaps, g, o.out, len(o.keys))
}

// forget deletes groups without rows. A group with more retractions than inserts is kept, because the missing inserts
// may still arrive.
func (o *Operator) forget() {
	if o.config.keepsEmpty() || !o.config.Changes && !o.refused {
		return
	}
	for g, acc := range o.rows.Accs {
		if aggfunc.Count(acc) != 0 || o.set.HasRejected(o.rows.GroupMaps, uint32(g)) {
			continue
		}
		if o.kept != nil {
			o.kept.Clear(uint32(g))
		}
		o.ctx.State.Clear(o.table.Slots[g], accumulators)
	}
}

// emit emits the written results. A group that had a result and no longer has rows is emitted as a delete, not an update.
func (o *Operator) emit() error {
	if o.out.Len() == 0 {
		return nil
	}
	b := o.out.Finish("", 0)
	at := 0
	for g, had := range o.had {
		if !had || b.Kinds == nil {
			continue
		}
		if !o.hasResult(o.rows.Accs[g]) {
			b.Kinds[at] = batch.Delete
		}
		at++
	}
	o.had = o.had[:0]
	return o.ctx.Output.Emit(0, b)
}

// Watermark fires the windows that are due and forwards the watermark. It forwards nothing if
// results are emitted at the end of the input, because they would be late.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if o.config.AtEnd {
		return nil
	}
	if w.Time != element.MaxTime && w.Time != element.MinTime {
		w.Time -= o.config.Delay
	}
	if o.config.Emit.Updates() {
		o.had = o.had[:0]
		return o.clock.AdvanceTimers(o.ctx, input, w, o.fireUpdating, o.emit)
	}
	return o.clock.Advance(o.ctx, input, w, o.closeGroup, o.emit)
}

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the groups.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	s := o.clock.Snapshot(o.ctx)
	if o.answered {
		s.Items = append(s.Items, answeredItem)
	}
	return s, nil
}

// Close closes the UDFs.
func (o *Operator) Close() error {
	if o.folders == nil {
		return nil
	}
	return o.folders.Close()
}
