package temporalfilter

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// maxBatchRows is the maximum number of rows in an output batch.
	maxBatchRows = 4096
	// firingsPerStep is the maximum number of timers that are handled together.
	firingsPerStep = 1024

	digestBytes = 16
	countBytes  = 8
	statusBytes = 24
)

// status describes the rows of a key.
type status struct {
	truth   uint64 // a bit for each condition that is true
	due     int64  // the time of the key's timer, or never
	entries int64
}

// Operator filters one input by the current time.
type Operator struct {
	ctx       *operator.Context
	config    Config
	schedules []*schedule // by condition
	keyer     *batch.Keyer
	format    *packed.Format
	samples   *batch.Builder // one row of each key whose timer has fired
	out       *batch.Builder

	stopped *stoppedClock // nil unless Config.Until is set
	applied int64         // the time up to which the timers have fired
	ended   bool          // the result is final
	lasting bool          // the input has ended, but timers remain

	slots   []state.Slot
	now     []int64 // by physical row
	firings []state.Firing
	cursor  state.Cursor
	entry   []byte
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	in := ctx.Inputs[0]
	out, err := o.config.output(in)
	if err != nil {
		return err
	}
	o.ctx, o.format, o.samples, o.out = ctx, packed.New(in), batch.NewBuilder(in), batch.NewBuilder(out)
	o.stopped = newStoppedClock(o.config.Until)
	if o.keyer, err = batch.NewKeyer(in, ctx.Key[0]); err != nil {
		return err
	}
	for _, condition := range o.config.conditions() {
		s, err := newSchedule(condition, in)
		if err != nil {
			return err
		}
		o.schedules = append(o.schedules, s)
	}
	return nil
}

// evaluate computes the schedules of a batch whose rows belong to o.slots.
func (o *Operator) evaluate(b *batch.Batch, now int64) {
	o.now = resized(o.now, b.Physical())
	for i, slot := range o.slots {
		o.now[b.Row(i)] = o.stopped.timeOf(o.ctx.State, slot, now)
	}
	for _, s := range o.schedules {
		s.compute(b, o.now)
	}
}

func (o *Operator) timer(st *status) state.Timer {
	return state.Timer{Kind: o.stopped.timerKind(), Time: st.due}
}

// evaluated returns the conditions that are true for a row of the evaluated batch, and the time of their next change.
func (o *Operator) evaluated(row int) (truth uint64, due int64) {
	due = never
	for bit, s := range o.schedules {
		if due = min(due, s.due[row]); s.visible[row] {
			truth |= 1 << bit
		}
	}
	if o.stopped != nil { // the key cannot change before the backfill moves the clock again
		due = max(due, o.stopped.latest+1)
	}
	return truth, due
}

// visible reports whether rows are in the result, given the conditions that are true for them.
func (o *Operator) visible(truth uint64) bool { return truth != 0 || len(o.config.Marks) > 0 }

// endRow appends the marks to the current output row, and completes it.
func (o *Operator) endRow(truth uint64, kind batch.Kind) {
	for bit := range o.config.Marks {
		o.out.Column(len(o.ctx.Inputs[0].Fields) + bit).AppendBool(truth>>bit&1 != 0)
	}
	o.out.EndChange(batch.NoTime, kind)
}

// Process stores the rows for which the condition can still change, and forwards those for which it is true.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	b, err := o.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.slots[:0])
	o.evaluate(b, o.ctx.Clock())
	for i, slot := range o.slots {
		if err := o.apply(slot, b, b.Row(i)); err != nil {
			return err
		}
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// apply handles one change. If the key has state, its status applies even if its timer is overdue, so that the timer later
// retracts exactly the rows that were emitted.
func (o *Operator) apply(slot state.Slot, b *batch.Batch, row int) error {
	kind, delta := batch.Insert, int64(1)
	if batch.TakesBack(b.Kind(row)) {
		kind, delta = batch.Delete, -1
	}
	st, stored := o.status(slot)
	if !stored {
		for _, s := range o.schedules {
			if reason, failed := s.failed[row]; failed {
				return o.reject(reason, b, row)
			}
		}
		if st.truth, st.due = o.evaluated(row); delta < 0 && !o.requiresState(&st) {
			return nil // the row has expired
		}
	}
	if o.requiresState(&st) {
		o.entry = o.format.Append(append(o.entry[:0], make([]byte, countBytes)...), b.Columns, row)
		if len(o.entry) > state.MaxValueBytes {
			return o.reject("the row is too large for a temporal filter: select fewer columns", b, row)
		}
		if applied, err := o.count(slot, &st, delta); err != nil || !applied {
			return err
		}
		o.store(slot, &st, !stored)
	}
	switch {
	case !o.visible(st.truth):
		return nil
	case o.requiresState(&st): // emit the stored form, in which -0.0 is 0.0, because a timer retracts that form
		if err := o.read(o.entry, o.out); err != nil {
			return err
		}
	default:
		for c := range b.Columns {
			o.out.Column(c).AppendFrom(&b.Columns[c], row)
		}
	}
	o.endRow(st.truth, kind)
	return nil
}

// reject reports a row error. A retraction is reported only if that cancels the error of its row.
func (o *Operator) reject(reason string, b *batch.Batch, row int) error {
	if batch.TakesBack(b.Kind(row)) && !o.ctx.RetractableErrors {
		return nil
	}
	return o.ctx.Refuse(reason, b, row)
}

func (o *Operator) requiresState(st *status) bool {
	return st.due != never || o.visible(st.truth) && o.config.Changes
}

// count changes the multiplicity of the row in o.entry. It returns false for the retraction of an unknown row.
func (o *Operator) count(slot state.Slot, st *status, delta int64) (applied bool, err error) {
	digest := sha256.Sum256(o.entry[countBytes:])
	key, n := digest[:digestBytes], delta
	if old, ok := o.ctx.State.GetEntry(slot, rowsState, key); ok {
		n += int64(binary.LittleEndian.Uint64(old))
		st.entries--
	}
	if n <= 0 {
		o.ctx.State.DeleteEntry(slot, rowsState, key)
		return n == 0, nil
	}
	st.entries++
	binary.LittleEndian.PutUint64(o.entry, uint64(n))
	if err := o.ctx.State.PutEntry(slot, rowsState, key, o.entry); err != nil {
		return false, fmt.Errorf("cannot store a row in the temporal filter: %w", err)
	}
	return true, nil
}

func (o *Operator) status(slot state.Slot) (status, bool) {
	v, ok := o.ctx.State.Get(slot, statusState)
	if !ok {
		return status{}, false
	}
	return status{truth: binary.LittleEndian.Uint64(v), due: int64(binary.LittleEndian.Uint64(v[8:])), entries: int64(binary.LittleEndian.Uint64(v[16:]))}, true
}

// store writes the status of a key, or deletes a key that no longer requires state. arm also sets its timer.
func (o *Operator) store(slot state.Slot, st *status, arm bool) {
	s := o.ctx.State
	if st.entries == 0 || !o.requiresState(st) {
		s.Clear(slot, statusState)
		s.Clear(slot, rowsState)
		if st.due != never {
			s.DeleteTimer(slot, o.timer(st))
		}
		return
	}
	v := s.Mutable(slot, statusState, statusBytes)
	binary.LittleEndian.PutUint64(v, st.truth)
	binary.LittleEndian.PutUint64(v[8:], uint64(st.due))
	binary.LittleEndian.PutUint64(v[16:], uint64(st.entries))
	if arm && st.due != never {
		s.SetTimer(slot, o.timer(st))
	}
}

// Timers evaluates the condition again for the keys that are due, and inserts or retracts their rows.
func (o *Operator) Timers(now int64) error {
	if o.stopped != nil {
		now = o.stopped.latest
	}
	o.applied = max(o.applied, now)
	for {
		if next, ok := o.ctx.State.NextTimer(o.stopped.timerKind()); !ok || next > now {
			break
		}
		if o.firings = o.ctx.State.Due(o.stopped.timerKind(), now, firingsPerStep, o.firings[:0]); len(o.firings) == 0 {
			break
		}
		if err := o.fire(now); err != nil {
			return err
		}
	}
	if o.lasting && !o.hasTimers() {
		o.ctx.Wake()
	}
	return operator.Flush(o.ctx.Output, o.out)
}

func (o *Operator) hasTimers() bool {
	_, ok := o.ctx.State.NextTimer(state.ProcessingTime)
	return ok
}

func (o *Operator) fire(now int64) error {
	o.slots = o.slots[:0]
	for _, f := range o.firings {
		o.slots = append(o.slots, f.Slot)
		o.cursor.Begin(o.ctx.State, f.Slot, rowsState, nil)
		_, entry, ok := o.cursor.Next()
		if !ok {
			return fmt.Errorf("a timer fired in the temporal filter, but its rows are missing from the state: %w", state.ErrDamaged)
		}
		if err := o.read(entry, o.samples); err != nil {
			return err
		}
		o.samples.EndRow(batch.NoTime)
	}
	samples := o.samples.Finish("", 0)
	o.evaluate(samples, now)
	samples.Release()
	for i, f := range o.firings {
		st, _ := o.status(f.Slot)
		before := st.truth
		if st.truth, st.due = o.evaluated(i); st.truth != before {
			if err := o.emitAll(f.Slot, before, batch.Delete); err != nil {
				return err
			}
			if err := o.emitAll(f.Slot, st.truth, batch.Insert); err != nil {
				return err
			}
		}
		o.store(f.Slot, &st, true)
	}
	return nil
}

func (o *Operator) read(entry []byte, into *batch.Builder) error {
	if err := o.format.Read(entry[countBytes:], into.Rows, 0); err != nil {
		return fmt.Errorf("cannot read a row stored by the temporal filter: %w", err)
	}
	return nil
}

// emitAll inserts or retracts all rows of a key, if they are visible with the given conditions true.
func (o *Operator) emitAll(slot state.Slot, truth uint64, kind batch.Kind) error {
	if !o.visible(truth) {
		return nil
	}
	o.cursor.Begin(o.ctx.State, slot, rowsState, nil)
	for _, entry, ok := o.cursor.Next(); ok; _, entry, ok = o.cursor.Next() {
		for range binary.LittleEndian.Uint64(entry) {
			if err := o.read(entry, o.out); err != nil {
				return err
			}
			if o.endRow(truth, kind); o.out.Len() < maxBatchRows {
				continue
			}
			if err := operator.Flush(o.ctx.Output, o.out); err != nil {
				return err
			}
		}
	}
	return nil
}

// Watermark forwards the watermark.
func (o *Operator) Watermark(_ int, w element.Watermark) error { return o.ctx.Output.Watermark(w) }

// Barrier brings the result up to date, and snapshots the rows, their timers and the time.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	if !o.ended {
		if err := o.Timers(o.ctx.Clock()); err != nil {
			return operator.Snapshot{}, err
		}
	}
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: []snapshot.Item{o.clockItem()}}, nil
}

// EndOfInput brings the result up to date, for the last time unless Config.OutlastsInput is set.
func (o *Operator) EndOfInput(int) error {
	err := o.Timers(o.ctx.Clock())
	o.lasting = o.config.OutlastsInput && !o.ctx.Ephemeral && o.hasTimers()
	o.ended = !o.lasting
	return err
}

// Woken implements operator.Async. It ends the output after the last timer.
func (o *Operator) Woken() error {
	if o.lasting && !o.hasTimers() {
		o.lasting, o.ended = false, true
	}
	return nil
}

// Status implements operator.Async.
func (o *Operator) Status() operator.Status { return operator.Status{AwaitsTimers: o.lasting} }

// Close does nothing.
func (o *Operator) Close() error { return nil }
