// Package sessionagg is the native operator that aggregates event-time session windows. It emits
// each result once, when the session ends.
package sessionagg

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "sessions"

// Config is the operator's configuration in a job graph.
type Config struct {
	Time  string         `json:"time" lineage:"column"`
	Gap   int64          `json:"gap"` // microseconds without a row that end a session
	Calls []aggfunc.Call `json:"calls"`
	// Changes is set if the input contains retractions. As in Flink, a retraction does not shrink or split its session.
	Changes bool `json:"changes,omitempty"`
	// Emit adds early and late results.
	Emit trigger.Emit `json:"emit,omitzero"`
	// Hidden is the number of leading key columns that are omitted from the output.
	Hidden int    `json:"hidden,omitempty"`
	Zone   string `json:"zone,omitempty"` // the time zone of start and end, if the time is an instant
	// As are the names of the start, the end and the time of the session.
	As [3]string `json:"as" lineage:"result"`
}

// The state IDs. A session is keyed by its start time, and has a number that prefixes the keys of its variable-size
// data (aggfunc.GroupMaps).
//
//	sessions: | start 8, ordered | -> | end 8 | number 8 | accumulator |
//	next:     the next number 8
//	maps:  | number 8 | key of the map | -> …
const (
	open state.ID = iota
	next
	groupMaps
)

const (
	headBytes = 16
	// emittedBit is set in the stored number of a session that has a result downstream.
	emittedBit = 1 << 63
)

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, groupKey []string) (native.Plan, error) {
	if len(inputs) != 1 || len(groupKey) == 0 {
		return native.Plan{}, native.Refuse("", "a session window requires exactly one input and a key")
	}
	c.Changes = inputs[0].Changelog
	out, set, err := c.build(inputs[0].Schema, groupKey)
	if err != nil {
		return native.Plan{}, err
	}
	calls, _ := json.Marshal(c.Calls) // plain data
	if c.Changes {                    // the accumulators have another layout
		calls = append(calls, " with retractions"...)
	}
	p := native.Plan{Config: c, Output: out, Key: [][]string{groupKey}}
	p.State = []jobgraph.State{
		{Name: "sessions", Kind: "map", Form: "hosted", Codec: "sql sessions", Value: string(calls)},
		{Name: "next", Kind: "value", Form: "framed", Codec: "number"},
	}
	if set.UsesMaps() {
		p.State = append(p.State, jobgraph.State{Name: "shelves", Kind: "map", Form: "hosted", Codec: "sql shelves", Value: string(calls)})
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	if out.Changelog = c.Emit.Updates(); !out.Changelog {
		out.Times = []string{c.As[2]}
		return
	}
	for _, key := range o.KeyWith(c.As[:2]...) {
		out.Keys = append(out.Keys, native.Key{Columns: key.Columns, Origin: native.OfSessions})
	}
}

// Aggregates implements aggfunc.Caller.
func (c Config) Aggregates() ([]aggfunc.Call, bool) { return c.Calls, c.Changes }

// WithAggregates implements aggfunc.Aggregation.
func (c Config) WithAggregates(calls []aggfunc.Call) any {
	c.Calls = calls
	return c
}

func (c *Config) build(in *schema.Schema, groupKey []string) (*schema.Schema, *aggfunc.Set, error) {
	at := in.Index(c.Time)
	if at < 0 || c.Gap <= 0 {
		return nil, nil, native.Refuse("", "a session window requires a time column and a gap")
	}
	set, err := aggfunc.New(c.Calls, in, c.Changes)
	if err != nil {
		return nil, nil, err
	}
	var fields []schema.Field
	for _, k := range groupKey[c.Hidden:] {
		fields = append(fields, in.Fields[in.Index(k)])
	}
	fields = append(fields, set.Results...)
	for i, name := range c.As {
		t := schema.Of(schema.DateTime)
		if i == 2 {
			t.Kind = in.Fields[at].Type.Kind
		}
		fields = append(fields, schema.Field{Name: name, Type: t})
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, nil, native.Refuse("", "invalid output schema: %v", err)
	}
	return out, set, nil
}

// session is an open session while a batch is processed.
type session struct {
	start, end int64 // of its rows, including the gap after the last one
	number     uint64
	acc        []byte
	stored     int64 // the start under which it is stored
	kept       bool  // it is stored in the state
	touched    bool  // a row was added to it
	emitted    bool  // its result is downstream, with the start stored and the end storedEnd
	storedEnd  int64
	group      uint32
	into       *session
}

func (s *session) now() *session {
	for s.into != nil {
		s = s.into
	}
	return s
}

// Operator aggregates by session.
type Operator struct {
	ctx    *operator.Context
	config Config
	keyer  *batch.Keyer
	set    *aggfunc.Set
	time   int
	zone   *time.Location
	keys   *frame.Builder
	out    *batch.Builder
	clock  *trigger.Clock

	slots  []state.Slot
	table  keytable.Table
	cursor state.Cursor
	key    [8]byte
	entry  []byte

	// For the current key.
	all   []*session
	spare []*session // all sessions that were ever allocated
	taken []int32
	times []int64
	of    []*session
	rows  aggfunc.Rows

	folders aggfunc.Folders // nil if user-defined aggregates are not available
}

var _ operator.Preparer = (*Operator)(nil)

// another returns an additional session for the current key.
func (o *Operator) another() *session {
	if len(o.all) == len(o.spare) {
		o.spare = append(o.spare, &session{})
	}
	s := o.spare[len(o.all)]
	*s = session{acc: s.acc[:0]}
	o.all = append(o.all, s)
	return s
}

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
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("a session window requires exactly one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	in := ctx.Inputs[0]
	out, set, err := o.config.build(in, ctx.Key[0])
	if err != nil {
		return err
	}
	if o.keyer, err = batch.NewKeyer(in, ctx.Key[0]); err != nil {
		return err
	}
	keys, err := in.Project(ctx.Key[0]...)
	if err != nil {
		return err
	}
	if o.zone, err = timezone.Load(o.config.Zone); err != nil {
		return err
	}
	set.SetMemory(ctx.Memory)
	o.set, o.time, o.keys, o.out = set, in.Index(o.config.Time), frame.NewBuilder(keys), batch.NewBuilder(out)
	if err := set.Bind(ctx, o.folders); err != nil {
		return err
	}
	if o.clock, err = trigger.New(ctx.Inputs, []string{o.config.Time}, ctx.Restored); err == nil {
		o.clock.SetEmit(o.config.Emit)
	}
	return err
}

// Process adds rows to their sessions.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	b, err := o.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.slots[:0])
	o.table.Fill(o.slots)
	for g, rows := range o.table.Rows(b) {
		if err := o.group(b, o.table.Slots[g], rows); err != nil {
			return err
		}
	}
	return o.flush()
}

// group processes the rows of one key. It first determines their sessions, then merges the accumulators and adds the rows.
func (o *Operator) group(b *batch.Batch, slot state.Slot, rows []int32) error {
	o.loadNear(slot, b, rows)
	o.taken, o.of = o.taken[:0], o.of[:0]
	for _, row := range rows {
		if b.Columns[o.time].Null(int(row)) {
			if err := o.ctx.Refuse("cannot assign the row to a session: its time is null", b, int(row)); err != nil {
				return err
			}
			continue
		}
		if why := o.set.Refuses(b.Columns, int(row), o.ctx.NarrowKeys); why != "" {
			if err := o.ctx.Refuse(why, b, int(row)); err != nil {
				return err
			}
			continue
		}
		at := b.Columns[o.time].IntAt(int(row))
		s := o.place(at, at+o.config.Gap)
		if s == nil {
			if err := o.ctx.DropLate(b, int(row)); err != nil {
				return err
			}
			continue
		}
		if s.number == 0 {
			last := o.ctx.State.Mutable(slot, next, 8)
			s.number = binary.LittleEndian.Uint64(last) + 1
			binary.LittleEndian.PutUint64(last, s.number)
		}
		o.taken, o.of = append(o.taken, row), append(o.of, s)
	}
	if len(o.taken) == 0 {
		return nil
	}
	if err := o.retractChanged(slot); err != nil {
		return err
	}
	return o.add(b, slot)
}

// place finds or creates the session of a row, and merges the sessions that the row connects. It returns nil if the row is late.
func (o *Operator) place(start, end int64) *session {
	var found *session
	for _, s := range o.all {
		if s.into != nil || s.start > end || s.end < start {
			continue
		}
		if found == nil {
			found = s
			continue
		}
		found.start, found.end = min(found.start, s.start), max(found.end, s.end)
		s.into = found
	}
	if found == nil {
		if o.clock.Expired(end - 1) {
			return nil
		}
		found = o.another()
		found.start, found.end = start, end
	}
	found.start, found.end, found.touched = min(found.start, start), max(found.end, end), true
	return found
}

// add merges sessions that have become one, adds the rows and stores what changed.
func (o *Operator) add(b *batch.Batch, slot state.Slot) error {
	r := &o.rows
	r.Columns, r.Rows, r.Accs, r.Groups, r.GroupMaps = b.Columns, o.taken, r.Accs[:0], r.Groups[:0], nil
	if r.Signs = nil; b.Kinds != nil {
		for _, row := range o.taken {
			sign := int8(1)
			if batch.TakesBack(b.Kinds[row]) {
				sign = -1
			}
			r.Signs = append(r.Signs, sign)
		}
	}
	var kept *aggfunc.StateMaps
	if o.set.UsesMaps() {
		kept = &aggfunc.StateMaps{Backend: o.ctx.State, ID: groupMaps}
		r.GroupMaps = kept
	}
	for _, s := range o.all {
		s.group = uint32(len(r.Accs))
		if len(s.acc) == 0 {
			s.acc = slices.Grow(s.acc, o.set.Width())[:o.set.Width()]
			clear(s.acc)
		}
		r.Accs = append(r.Accs, s.acc)
		if kept != nil {
			kept.Slots, kept.Prefix = append(kept.Slots, slot), append(kept.Prefix, binary.BigEndian.AppendUint64(nil, s.number))
		}
	}
	for _, s := range o.all {
		if s.into == nil {
			continue
		}
		into := s.now()
		if err := o.set.Merge(into.acc, s.acc, r.GroupMaps, into.group, kept, s.group); err != nil {
			return err
		}
		if kept != nil {
			kept.Clear(s.group)
		}
	}
	for _, s := range o.of {
		r.Groups = append(r.Groups, s.now().group)
	}
	if o.set.Folds() {
		if _, err := aggfunc.Choose(o.set, r, b, o.ctx); err != nil {
			return err
		}
	}
	if err := o.set.Add(r); err != nil {
		return err
	}
	return o.store(slot)
}

// store stores the sessions that received a row. An extended session keeps its timer and gets the next one when that
// fires, so a key has one timer regardless of the number of rows.
func (o *Operator) store(slot state.Slot) error {
	s := o.ctx.State
	for _, one := range o.all {
		if one.kept && (one.into != nil || one.start != one.stored) {
			s.DeleteEntry(slot, open, o.startKey(one.stored))
		}
	}
	for _, one := range o.all {
		if one.into != nil || !one.touched {
			continue
		}
		if o.config.Emit.Updates() && o.clock.Visible(one.end-1) {
			if err := o.write(slot, one, batch.Insert); err != nil {
				return err
			}
		}
		if err := o.put(slot, one); err != nil {
			return err
		}
		if !one.kept || o.config.Emit.Lateness > 0 { // the timer of a session that has fired is at its expiry
			s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: one.end - 1})
		}
	}
	return nil
}

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the sessions.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return o.clock.Snapshot(o.ctx), nil
}

// EndOfInput does nothing, because the final watermark emitted all results.
func (o *Operator) EndOfInput(int) error { return nil }

// Close closes the UDFs.
func (o *Operator) Close() error {
	if o.folders == nil {
		return nil
	}
	return o.folders.Close()
}
