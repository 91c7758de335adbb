// Package equijoin is the native operator for inner, outer, semi and anti joins on equal keys. Both
// inputs can be changelogs. A window join emits final results when the window ends.
package equijoin

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// Operator joins two inputs.
type Operator struct {
	ctx    *operator.Context
	config Config
	pairing
	clock  *trigger.Clock // nil unless it is a window join
	merger *element.Merger

	slots  []state.Slot
	out    *batch.Builder
	pagers [sides]pager

	appends  bool // see appended
	appended appended
	buffered *windowBuffer // nil unless it is an append-only window join
	ordered  [sides]orderedSide

	// The change whose partners are being searched. The sign is 0 if it changes no pairs.
	changedInput int
	changeSign   int64
}

var _ operator.InputAligner = (*Operator)(nil)

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration, as the planner completed it, to the inputs.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != sides || len(ctx.Key) != sides || ctx.State == nil {
		return fmt.Errorf("a join requires two keyed inputs, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	pair, out, err := o.config.schemas(ctx.Inputs[0], ctx.Inputs[1])
	if err != nil {
		return err
	}
	if o.pairing, err = newPairing(ctx, pair, o.config.Condition, o.config.NullsMatch); err != nil {
		return err
	}
	if ctx.RetractableErrors && o.config.Closes[0] == "" {
		o.weight = o.changedPairs
	}
	o.out, o.merger = batch.NewBuilder(out), element.NewMerger(sides)
	o.appends = len(ctx.Shapes) > 0 && ctx.Shapes[0].Codec == inOrder
	if o.config.Ordered {
		o.openOrdered()
	} else if o.appends {
		if err := o.openAppended(); err != nil {
			return err
		}
	}
	if o.config.Closes[0] != "" {
		o.clock, err = trigger.New(ctx.Inputs, o.config.Closes[:], ctx.Restored)
	}
	if o.clock != nil && o.appends {
		o.buffered = o.newWindowBuffer()
	}
	return err
}

// Process joins a batch with the state of the other input, and stores it.
func (o *Operator) Process(input int, b *batch.Batch) error {
	if o.clock != nil {
		var err error
		if b, err = o.clock.Open(o.ctx, input, b); err != nil {
			return err
		}
	}
	if o.buffered != nil {
		if done, err := o.buffer(input, b); done || err != nil {
			b.Release()
			return err
		}
	}
	return o.store(input, b)
}

// store is Process for rows that are not late and not buffered. It takes ownership of b.
func (o *Operator) store(input int, b *batch.Batch) error {
	if o.appends && !o.config.Ordered {
		return o.takeAppended(input, b)
	}
	own := o.sides[input]
	b, err := own.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: own.keyer.Keys.Bytes, Offsets: own.keyer.Keys.Offsets}, own.keyer.Hashes, o.slots[:0])
	if o.config.Ordered {
		return o.takeOrdered(input, b)
	}
	for i, slot := range o.slots {
		if err := o.row(input, b, b.Row(i), slot); err != nil {
			return err
		}
	}
	return o.flush()
}

func (o *Operator) row(input int, b *batch.Batch, row int, slot state.Slot) error {
	own := o.sides[input]
	sign := int64(1)
	if k := b.Kind(row); k == batch.UpdateBefore || k == batch.Delete {
		sign = -1
	}
	own.pack(b.Columns, row)
	if n := len(own.row); n > state.MaxValueBytes-headBytes || o.config.stamps(input) && n > state.MaxValueBytes-headBytes-stampBytes {
		return o.ctx.Refuse(tooLong(n), b, row)
	}
	if o.clock != nil {
		o.clock.Arm(o.ctx.State, slot, input, b, row)
		return o.keep(own, slot, sign, 0)
	}
	if own.nullKey(b, row) {
		if o.config.keeps(input) {
			return o.alone(input, own.row, sign)
		}
		return nil
	}
	if input == 1 && o.config.DistinctPartners && o.remainsPresent(own, slot, sign) {
		return o.keepDuplicate(own, slot, sign)
	}
	var was stored
	expired := false
	if sign < 0 && o.config.TTLMs != [sides]int64{} {
		was, expired = o.retracted(own, slot)
	}
	matches, err := o.match(input, slot, sign, expired)
	if err != nil {
		return err
	}
	switch {
	case o.config.leftOnly() && input == 0:
		if was.count > 0 { // partners may have expired since the row was emitted
			matches = was.matches
		}
		if (matches > 0) == (o.config.Join == Semi) {
			err = o.emit(own.row, nil, sign)
		}
	case matches <= 0 && o.config.keeps(input):
		err = o.alone(input, own.row, sign)
	}
	if err != nil || expired {
		return err
	}
	return o.keep(own, slot, sign, matches)
}

// keep adds the current row to its side, or removes it.
func (o *Operator) keep(own *side, slot state.Slot, sign, matches int64) error {
	e := stored{key: own.key, row: own.row, count: o.current(own, slot).count + sign, matches: matches, expires: o.expiry(own.number)}
	if err := own.write(o.ctx.State, slot, &e); err != nil {
		return fmt.Errorf("cannot store a join row: %w", err)
	}
	return nil
}

// match joins the current row with the rows of the other side, and returns the number of matches.
func (o *Operator) match(input int, slot state.Slot, sign int64, expired bool) (int64, error) {
	other := 1 - input
	o.changedInput, o.changeSign = input, sign
	matches := int64(0)
	turns := o.config.counts(other) // the other side's results depend on whether a row has any partner
	err := o.eachPartner(input, slot, o.sides[input].row, func(e *stored) error {
		if expired && o.config.neverPaired(input, e) {
			return nil
		}
		if o.config.DistinctPartners {
			matches += min(e.count, 1)
		} else {
			matches += e.count
		}
		if turns {
			if err := o.turn(other, slot, e, sign); err != nil {
				return err
			}
		}
		if o.config.leftOnly() {
			return nil
		}
		l, r := o.sides[input].row, e.row
		if input == 1 {
			l, r = r, l
		}
		for range max(e.count, -e.count) {
			if err := o.emit(l, r, sign*signOf(e.count)); err != nil {
				return err
			}
		}
		return nil
	})
	return matches, err
}

func signOf(n int64) int64 {
	if n < 0 {
		return -1
	}
	return 1
}

// turn updates the match count of a row of the other side, and emits any change to its unpaired result.
func (o *Operator) turn(other int, slot state.Slot, e *stored, sign int64) error {
	before, after := e.matches > 0, e.matches+sign > 0
	e.matches += sign
	if e.expires == 0 || !o.config.stamps(other) { // the TTL was added or removed after the row was stored
		e.expires = o.expiry(other)
	}
	if err := o.sides[other].write(o.ctx.State, slot, e); err != nil {
		return err
	}
	if before == after {
		return nil
	}
	change := int64(1) // it no longer has a partner
	if after {
		change = -1
	}
	if o.config.Join == Semi {
		change = -change
	}
	for range e.count {
		if err := o.alone(other, e.row, change); err != nil {
			return err
		}
	}
	return nil
}

// eachPartner visits the rows of the other side that match a row.
func (o *Operator) eachPartner(input int, slot state.Slot, row []byte, visit func(*stored) error) error {
	p := &o.pagers[1-input]
	p.begin(o.ctx.State, slot, o.sides[1-input].id, nil)
	if !o.config.stamps(1 - input) {
		return o.eachMatch(p, input, row, visit)
	}
	return o.eachMatch(p, input, row, func(e *stored) error {
		if o.outlived(1-input, e) {
			return nil // its entry is no longer renewed, so the backend removes it
		}
		return visit(e)
	})
}

// alone emits a row without a partner.
func (o *Operator) alone(input int, row []byte, sign int64) error {
	if input == 0 {
		return o.emit(row, nil, sign)
	}
	return o.emit(nil, row, sign)
}

func (o *Operator) emit(l, r []byte, sign int64) error {
	if err := o.appendResult(o.out, l, r, o.config.leftOnly()); err != nil {
		return err
	}
	switch {
	case !o.config.changes():
		o.out.EndRow(batch.NoTime)
	case sign < 0:
		o.out.EndChange(batch.NoTime, batch.Delete)
	default:
		o.out.EndChange(batch.NoTime, batch.Insert)
	}
	if o.out.Full() {
		return o.flush()
	}
	return nil
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark fires the windows that are due and forwards the minimum of both inputs.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if o.clock == nil {
		if merged, changed := o.merger.Update(input, w); changed {
			return o.ctx.Output.Watermark(merged)
		}
		return nil
	}
	if o.buffered != nil {
		return o.advanceBuffered(input, w)
	}
	if o.appends {
		return o.clock.Advance(o.ctx, input, w, o.closeAppended, o.flushPairs)
	}
	return o.clock.Advance(o.ctx, input, w, o.closeWindow, o.flush)
}

// AlignsInputs implements operator.InputAligner. Windows that wait for the other input move to state at each barrier.
func (o *Operator) AlignsInputs() bool { return o.buffered != nil }

// Timers does nothing, because the state backend removes expired rows.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots both sides.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	if err := o.storeBuffered(); err != nil {
		return operator.Snapshot{}, err
	}
	return o.clock.Snapshot(o.ctx), nil
}

// EndOfInput keeps the state of the finished input, because the other input continues.
func (o *Operator) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Operator) Close() error { return nil }
