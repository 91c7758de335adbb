// Package windowagg is the native operator for keyed window aggregates. It keeps one accumulator
// per slice of time and merges slices when a window ends, so each row is added once regardless of
// how many windows contain it.
package windowagg

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// Operator aggregates over windows.
type Operator struct {
	ctx     *operator.Context
	config  Config
	time    int // the column; -1 means the event time of the row
	keyer   *batch.Keyer
	set     *aggfunc.Set
	frames  *frames
	placing *placing
	clock   *trigger.Watermark
	panes   state.Panes
	memory  *state.PaneMemory
	windows *perWindow // replaces panes if the aggregates do not fit into them, or if results are updated

	now int64 // of the batch, for processing-time windows

	// For the current batch, by selected row.
	slices []int64
	rows   []state.Row
	taken  aggfunc.Rows

	resolver  *keytable.Resolver
	sequence  hashkey.Sequence
	scattered []int64  // slices by physical row
	identity  []uint32 // 0, 1, 2 and so on

	starts   []int64
	keyRows  *frame.Builder // the keys of the rows in out, which flush copies
	keyBytes int            // their encoded size
	merged   merged
	running  running
	out      *batch.Builder

	bounds   [3]int64 // start, end and last millisecond of the window written last
	boundsOf int64    // its local end
}

var _ operator.TimerScheduler = (*Operator)(nil)

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("a window requires exactly one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	in := ctx.Inputs[0]
	out, set, at, err := o.config.build(in, ctx.Key[0])
	if err != nil {
		return err
	}
	set.SetMemory(ctx.Memory)
	o.set, o.time, o.out = set, at, batch.NewBuilder(out)
	if o.frames, err = newFrames(&o.config, at < 0 || in.Fields[at].Type.Kind == schema.Timestamp); err != nil {
		return err
	}
	o.placing = newPlacing(o.frames)
	if o.keyer, err = batch.NewKeyer(in, ctx.Key[0]); err != nil {
		return err
	}
	keys, err := in.Project(ctx.Key[0]...)
	if err != nil {
		return fmt.Errorf("key columns: %w", err)
	}
	o.resolver = keytable.NewResolver(o.keyer, in, ctx.Key[0])
	o.keyRows = frame.NewBuilder(keys)
	if o.clock, err = trigger.NewWatermark(1, ctx.Restored); err != nil {
		return err
	}
	o.clock.AllowLateness(o.config.Emit.Lateness)
	if !fits(set) || o.config.Emit.Updates() {
		o.windows = newPerWindow(o)
		return nil
	}
	if o.panes, err = state.PanesOf(ctx.State, 0); err != nil {
		return err
	}
	o.memory = o.panes.Memory()
	o.running.set, o.running.memory = set, o.memory
	return nil
}

// Process adds rows to their slices.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	b, err := o.placed(b)
	if err != nil {
		return err
	}
	if distinct := o.encodeDistinct(b); distinct != nil {
		defer b.Release()
		return o.add(b, distinct.Numbers)
	}
	all := b.Len()
	if b, err = o.keyer.EncodeFitting(b, o.ctx.Refuse); err != nil {
		return err
	}
	defer b.Release()
	if b.Len() == 0 {
		return nil
	}
	if o.windows != nil {
		return o.windows.add(o, b)
	}
	if b.Len() != all { // keep the slices of the remaining rows
		o.slices = o.slices[:0]
		for i := range b.Len() {
			slice, _ := o.placing.place(o.at(b, b.Row(i)), o.clock.Passed())
			o.slices = append(o.slices, slice)
		}
	}
	for len(o.identity) < b.Len() {
		o.identity = append(o.identity, uint32(len(o.identity)))
	}
	return o.add(b, o.identity[:b.Len()])
}

var sliceType = schema.Of(schema.Int64)

// encodeDistinct encodes each key once per slice, and keeps only the slices of those keys. It returns nil if the key of
// every row must be encoded.
func (o *Operator) encodeDistinct(b *batch.Batch) *hashkey.Grouper {
	if o.windows != nil {
		return nil
	}
	byRow := o.slices
	if b.Sel != nil {
		o.scattered = slices.Grow(o.scattered[:0], b.Physical())[:b.Physical()]
		byRow = o.scattered
		for i, row := range b.Sel {
			byRow[row] = o.slices[i]
		}
	}
	distinct := o.resolver.EncodeDistinct(b, frame.Fixed(&sliceType, byRow, nil))
	if distinct != nil {
		for number, first := range distinct.First {
			o.slices[number] = o.slices[first]
		}
		o.slices = o.slices[:len(distinct.First)]
	}
	return distinct
}

// add adds a batch to its panes. groups contains, for each row, the index of its encoded key and its slice.
func (o *Operator) add(b *batch.Batch, groups []uint32) error {
	o.rows = o.panes.Rows(o.slices, state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.rows[:0])
	if o.running.to > o.running.from {
		for _, slice := range o.slices {
			if slice < o.running.to {
				o.running.reset()
				break
			}
		}
	}
	if o.set.RowsAlone() && len(groups) == len(o.rows) {
		for _, row := range o.rows {
			aggfunc.Bump(o.memory.Value(row))
		}
		return nil
	}
	r := &o.taken
	r.Columns, r.Accs, r.Rows, r.Groups = b.Columns, r.Accs[:0], o.sequence.Of(b), groups
	for _, row := range o.rows {
		r.Accs = append(r.Accs, o.memory.Value(row))
	}
	return o.set.Add(r)
}

func (o *Operator) at(b *batch.Batch, row int) int64 {
	switch {
	case o.config.Clock:
		return o.now
	case o.time < 0:
		return b.Time(row)
	}
	return b.Columns[o.time].IntAt(row)
}

// placed finds the slices of rows and keeps the rows that belong to an open window. It takes ownership of b.
func (o *Operator) placed(b *batch.Batch) (*batch.Batch, error) {
	passed := o.clock.Horizon()
	if o.config.Clock {
		o.now = max(o.now, o.ctx.Clock(), passed+1) // a clock that is set back must not make rows late
	}
	o.slices = o.slices[:0]
	n := b.Len()
	kept := 0
	if o.time >= 0 && b.Columns[o.time].Validity == nil && b.Sel == nil {
		p := o.placing
		for _, at := range b.Columns[o.time].Int64s() {
			if at < p.from || at >= p.to {
				p.place(at, passed)
			}
			if p.state == open {
				kept++
			}
			o.slices = append(o.slices, p.slice)
		}
		if kept == n {
			return b, nil
		}
	}
	return o.choose(b, passed)
}

// choose checks each row, and removes those that have no time, are late or fall between windows.
func (o *Operator) choose(b *batch.Batch, passed int64) (*batch.Batch, error) {
	o.slices = o.slices[:0]
	chosen, tardy := make([]int32, 0, b.Len()), []int32(nil)
	for i := range b.Len() {
		row := b.Row(i)
		at := o.at(b, row)
		if o.time >= 0 && b.Columns[o.time].Null(row) || o.time < 0 && at == batch.NoTime {
			if err := o.ctx.Refuse("cannot assign the row to a window: its time is null", b, row); err != nil {
				b.Release()
				return nil, err
			}
			continue
		}
		switch slice, state := o.placing.place(at, passed); state {
		case open:
			chosen, o.slices = append(chosen, int32(row)), append(o.slices, slice)
		case late:
			tardy = append(tardy, int32(row))
		}
	}
	if len(chosen) == b.Len() {
		return b, nil
	}
	if err := trigger.DropLate(o.ctx, b, tardy, o.config.Late, 1); err != nil {
		b.Release()
		return nil, err
	}
	v := b.View()
	copy(v.Select(len(chosen)), chosen)
	return v, nil
}

// Watermark fires the windows that have ended.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	before := o.clock.Passed()
	merged, moved := o.clock.Merge(input, w)
	if !moved {
		return nil
	}
	if o.config.Clock && merged.Time != element.MaxTime {
		return o.ctx.Output.Watermark(merged)
	}
	o.clock.Pass(merged.Time)
	o.placing.forget()
	if err := o.close(before, o.clock.Passed()); err != nil {
		return err
	}
	return o.ctx.Output.Watermark(merged)
}

// close emits the results of the windows that end between two watermarks, the earliest first.
func (o *Operator) close(before, now int64) error {
	if o.windows != nil {
		return o.windows.close(o, now)
	}
	from := int64(math.MinInt64)
	end := int64(math.MinInt64)
	for {
		o.starts = o.panes.Starts(from, math.MaxInt64, o.starts[:0])
		if len(o.starts) == 0 {
			break
		}
		end = max(end, o.frames.firstEnd(o.starts[0]))
		for o.frames.due(end) <= before {
			end = o.frames.next(end)
		}
		if o.frames.due(end) > now {
			break
		}
		if err := o.fire(end); err != nil {
			return err
		}
		from, end = o.frames.needed(end), o.frames.next(end)
		if o.running.to > o.running.from {
			if err := o.running.leave(from, o.starts, o.scan); err != nil {
				return err
			}
		}
		o.panes.Drop(from)
	}
	// A restore resumes from the lowest floor of all tasks. A task without rows must not hold it back, or later checkpoints
	// would again contain the slices that the others have dropped.
	o.panes.Drop(o.frames.firstOpen(now))
	return o.flush()
}

func (o *Operator) write(encoded, acc []byte, groupMaps aggfunc.GroupMaps, end int64, kind batch.Kind) error {
	if err := key.Decode(encoded, o.keyRows); err != nil {
		return fmt.Errorf("cannot read a window key: %w", err)
	}
	keys := len(o.ctx.Key[0]) - o.config.Hidden
	o.keyBytes += len(encoded)
	if err := o.set.Write(acc, groupMaps, 0, o.out, keys); err != nil {
		return err
	}
	at := keys + len(o.set.Results)
	if o.bounds[2] == 0 || o.boundsOf != end {
		o.boundsOf, o.bounds = end, [3]int64{o.frames.start(end), end, o.frames.last(end)}
		if o.config.Instants {
			o.bounds[0], o.bounds[1] = o.frames.instants(o.bounds[0], end)
		}
	}
	for i, name := range o.config.As {
		if name != "" {
			o.out.Column(at).AppendInt64(o.bounds[i])
			at++
		}
	}
	if o.config.Emit.Updates() {
		o.out.EndChange(o.bounds[2], kind)
	} else {
		o.out.EndRow(o.bounds[2])
	}
	if (o.out.Len() >= batch.MaxRows || o.keyBytes+o.out.Rows.Footprint() >= batch.MaxBytes) && kind != batch.UpdateBefore {
		return o.flush()
	}
	return nil
}

func (o *Operator) flush() error {
	keys := o.keyRows.Columns()[o.config.Hidden:]
	for i := range keys {
		o.out.Column(i).AppendRange(&keys[i], 0, keys[i].Length)
	}
	o.keyRows.Reset()
	o.keyBytes = 0
	return operator.Flush(o.ctx.Output, o.out)
}

// NextTimer adds the end of the next processing-time window to the stored timers.
func (o *Operator) NextTimer(_, stored int64) int64 {
	if !o.config.Clock || o.windows != nil { // perWindow has timers
		return stored
	}
	o.starts = o.panes.Starts(math.MinInt64, math.MaxInt64, o.starts[:0])
	if len(o.starts) == 0 {
		return stored
	}
	end := o.frames.firstEnd(o.starts[0])
	for o.frames.due(end) <= o.clock.Passed() {
		end = o.frames.next(end)
	}
	return min(stored, o.frames.due(end))
}

// Timers fires processing-time windows.
func (o *Operator) Timers(clockMicros int64) error {
	if !o.config.Clock {
		return nil
	}
	before := o.clock.Passed()
	if clockMicros <= before {
		return nil
	}
	o.clock.Pass(clockMicros)
	o.placing.forget()
	return o.close(before, clockMicros)
}

// Barrier snapshots the slices and the watermark.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: []snapshot.Item{o.clock.Item(o.ctx.Task)}}, nil
}

// EndOfInput does nothing, because the final watermark emitted all results.
func (o *Operator) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Operator) Close() error { return nil }
