package equijoin

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// IntervalKind is the kind of the interval join in job graphs.
const IntervalKind = "interval_join"

// IntervalConfig is the interval join's configuration. The right time minus the left time of a pair
// is between From and To microseconds, inclusive.
type IntervalConfig struct {
	Join        string        `json:"join"`
	RightKey    []string      `json:"right_key" lineage:"rightkey"`
	NullsMatch  []int         `json:"nulls_match,omitempty" lineage:"keypositions"` // the indexes of the keys in which NULL equals NULL
	RightPrefix string        `json:"right_prefix,omitempty" lineage:"prefix"`
	Times       [sides]string `json:"times" lineage:"column"`
	From        int64         `json:"from"`
	To          int64         `json:"to"`
	Condition   *expr.Node    `json:"condition,omitempty"`
	// Delay holds back the output watermark by additional microseconds, for other time columns of the inputs.
	Delay int64 `json:"delay,omitempty"`
	// AwaitsIdle makes an idle input hold back the watermark, because earlier operators still buffer rows for it.
	AwaitsIdle bool `json:"awaits_idle,omitempty" lineage:"tuning"`
}

func (c *IntervalConfig) schemas(l, r *schema.Schema) (pair, out *schema.Schema, err error) {
	for i, s := range [sides]*schema.Schema{l, r} {
		at := s.Index(c.Times[i])
		if at < 0 {
			return nil, nil, native.Refuse("", "unknown column %q", c.Times[i])
		}
		if k := s.Fields[at].Type.Kind; k != schema.Timestamp && k != schema.DateTime {
			return nil, nil, native.Refuse("", "column %s has type %s, but an interval join requires timestamps", c.Times[i], s.Fields[at].Type)
		}
	}
	if c.From > c.To {
		return nil, nil, native.Refuse("", "the time range of the interval join ends before it starts")
	}
	return (&Config{Join: c.Join, RightPrefix: c.RightPrefix}).schemas(l, r)
}

// PlanInterval validates a configuration against the inputs and infers the output.
func PlanInterval(c IntervalConfig, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != sides || len(key) == 0 || len(key) != len(c.RightKey) || inputs[0].Changelog || inputs[1].Changelog {
		return native.Plan{}, native.Refuse("", "an interval join requires two append-only inputs with the same number of key columns")
	}
	pair, out, err := c.schemas(inputs[0].Schema, inputs[1].Schema)
	if err != nil {
		return native.Plan{}, err
	}
	if c.Condition != nil {
		if _, err := expr.NewProgram(pair).Add(c.Condition); err != nil {
			return native.Plan{}, native.Refuse("", "%v", err)
		}
	}
	p := native.Plan{Config: c, Output: out, Key: [][]string{key, c.RightKey}}
	for i, name := range [sides]string{"left", "right"} {
		p.State = append(p.State, jobgraph.State{Name: name, Kind: "map", Form: "hosted", Codec: "sql rows by time", Value: inputs[i].Schema.String()})
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c IntervalConfig) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog, out.Times = false, []string{c.Times[0], c.RightPrefix + c.Times[1]}
}

// Interval is the interval join. It stores a row until no match can arrive, and an outer join then
// emits the row if it is unmatched. Results are never retracted.
//
// Rows are stored by time: | time 8, ordered | as in equijoin | -> as in equijoin
type Interval struct {
	pairing
	ctx    *operator.Context
	config IntervalConfig
	times  [sides]int
	marks  *trigger.Watermark
	out    *batch.Builder

	received [sides]element.Watermark // only with AwaitsIdle
	idle     bool

	slots   []state.Slot
	cursor  state.Cursor
	pager   pager
	key     []byte
	value   []byte
	firings []state.Firing
}

// NewInterval returns an interval join.
func NewInterval() *Interval { return &Interval{} }

// Open binds the configuration to the inputs.
func (o *Interval) Open(ctx *operator.Context) error {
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
	for i, name := range o.config.Times {
		o.times[i] = ctx.Inputs[i].Index(name)
	}
	o.out = batch.NewBuilder(out)
	if o.pairing, err = newPairing(ctx, pair, o.config.Condition, o.config.NullsMatch); err != nil {
		return err
	}
	o.marks, err = trigger.NewWatermark(sides, ctx.Restored)
	return err
}

// keeps reports whether unmatched rows of a side are part of the result.
func (o *Interval) keeps(side int) bool { return (&Config{Join: o.config.Join}).keeps(side) }

func (o *Interval) leftOnly() bool { return (&Config{Join: o.config.Join}).leftOnly() }

// reach returns the time range of a row's partners, relative to the row's own time.
func (o *Interval) reach(side int) (from, to int64) {
	if side == 0 {
		return o.config.From, o.config.To
	}
	return -o.config.To, -o.config.From
}

// grace returns how long rows are kept after the last time at which an on-time partner can arrive. As in Flink, a late
// partner can still match them for half the length of the interval.
func (o *Interval) grace() int64 { return (o.config.To - o.config.From) / 2 }

// Process joins a batch with the state of the other input, and stores it.
func (o *Interval) Process(input int, b *batch.Batch) error {
	own := o.sides[input]
	b, err := own.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: own.keyer.Keys.Bytes, Offsets: own.keyer.Keys.Offsets}, own.keyer.Hashes, o.slots[:0])
	for i, slot := range o.slots {
		if err := o.row(input, b, b.Row(i), slot); err != nil {
			return err
		}
	}
	return o.flush()
}

func (o *Interval) row(input int, b *batch.Batch, row int, slot state.Slot) error {
	own := o.sides[input]
	own.pack(b.Columns, row)
	if n := len(own.row); n > state.MaxValueBytes-headBytes {
		return o.ctx.Refuse(tooLong(n), b, row)
	}
	time := &b.Columns[o.times[input]]
	if own.nullKey(b, row) || time.Null(row) {
		return o.alone(input, own.row, 1)
	}
	at := time.IntAt(row)
	matches, err := o.match(input, slot, at)
	if err != nil {
		return err
	}
	if o.leftOnly() && input == 0 && matches > 0 { // the result for this row is final
		if o.config.Join == Semi {
			return o.emit(own.row, nil, 1)
		}
		return nil
	}
	_, to := o.reach(input)
	if at+to <= o.marks.Passed() { // no more partners can arrive
		if matches == 0 {
			if at+o.grace() <= o.marks.Passed() { // its partners may have expired
				if err := o.ctx.DropLate(b, row); err != nil {
					return err
				}
			}
			return o.alone(input, own.row, 1)
		}
		return nil
	}
	o.ctx.State.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: at + to + o.grace()})
	o.key = append(appendTime(o.key[:0], at), own.key...)
	e := stored{key: own.key, row: own.row, count: 1, matches: matches}
	if old, ok := o.ctx.State.GetEntry(slot, own.id, o.key); ok {
		e.count += read(own.key, old).count
	}
	return o.write(own, slot, at, &e)
}

const timeBytes = 8

func appendTime(dst []byte, at int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(at)^1<<63)
}

func timeOf(key []byte) int64 { return int64(binary.BigEndian.Uint64(key) ^ 1<<63) }

func (o *Interval) write(s *side, slot state.Slot, at int64, e *stored) error {
	o.key = append(appendTime(o.key[:0], at), e.key...)
	o.value = binary.LittleEndian.AppendUint64(o.value[:0], uint64(e.count))
	o.value = binary.LittleEndian.AppendUint64(o.value, uint64(e.matches))
	if e.key[0] == inDigest {
		o.value = append(o.value, e.row...)
	}
	if err := o.ctx.State.PutEntry(slot, s.id, o.key, o.value); err != nil {
		return fmt.Errorf("cannot store a join row: %w", err)
	}
	return nil
}

// match joins the current row with the rows of the other side, marks them as matched, and returns their number.
// For a left row of a semi or anti join, it stops at the first.
func (o *Interval) match(input int, slot state.Slot, at int64) (matches int64, err error) {
	row, other := o.sides[input].row, o.sides[1-input]
	from, to := o.reach(input)
	o.pager.timed, o.pager.until = true, at+to
	o.pager.begin(o.ctx.State, slot, other.id, appendTime(nil, at+from))
	if o.leftOnly() && input == 0 {
		if found, err := o.anyMatch(&o.pager, row); !found {
			return 0, err
		}
		return 1, nil
	}
	err = o.eachMatch(&o.pager, input, row, func(e *stored) error {
		matches++
		switch {
		case o.leftOnly(): // a left row is stored only until its first partner arrives
			o.delete(other, slot, e)
		case o.keeps(1-input) && e.matches == 0:
			e.matches = 1
			if err := o.write(other, slot, e.at, e); err != nil {
				return err
			}
		}
		switch {
		case o.config.Join == Anti:
			return nil
		case input == 0:
			return o.emit(row, e.row, e.count)
		}
		return o.emit(e.row, row, e.count)
	})
	return matches, err
}

func (o *Interval) delete(s *side, slot state.Slot, e *stored) {
	o.key = append(appendTime(o.key[:0], e.at), e.key...)
	o.ctx.State.DeleteEntry(slot, s.id, o.key)
}

// alone emits a row without a partner, if the join preserves its side.
func (o *Interval) alone(input int, row []byte, times int64) error {
	switch {
	case !o.keeps(input):
		return nil
	case input == 0:
		return o.emit(row, nil, times)
	}
	return o.emit(nil, row, times)
}

func (o *Interval) emit(l, r []byte, times int64) error {
	for range times {
		if err := o.appendResult(o.out, l, r, o.leftOnly()); err != nil {
			return err
		}
		if o.out.EndRow(batch.NoTime); o.out.Full() {
			if err := o.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *Interval) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// firingsAtOnce is the number of timers that are processed together.
const firingsAtOnce = 1024

// Watermark removes the rows that can no longer match. The output watermark is delayed by the
// length of the interval, because results can be that old.
func (o *Interval) Watermark(input int, w element.Watermark) error {
	merged, moved := o.advance(input, w)
	if !moved {
		return nil
	}
	for {
		o.firings = o.ctx.State.Due(state.EventTime, o.marks.Passed(), firingsAtOnce, o.firings[:0])
		if len(o.firings) == 0 {
			break
		}
		for _, f := range o.firings {
			for side := range sides {
				if err := o.expire(side, f.Slot); err != nil {
					return err
				}
			}
		}
		state.MakeRoom(o.ctx.State)
	}
	if err := o.flush(); err != nil {
		return err
	}
	if merged.Time != element.MaxTime && merged.Time != element.MinTime {
		merged.Time -= max(0, o.config.To, -o.config.From) + o.grace() + o.config.Delay
	}
	return o.ctx.Output.Watermark(merged)
}

// advance merges the watermark of an input. A join that awaits an idle input is idle itself, but only once the other input has
// caught up. Its time must not advance while it is idle, because downstream tasks do not wait for an idle one.
func (o *Interval) advance(input int, w element.Watermark) (merged element.Watermark, moved bool) {
	if !o.config.AwaitsIdle {
		return o.marks.Update(input, w)
	}
	if o.received[input] = w; w.Status == element.Idle {
		w.Status = element.Active
	}
	merged, moved = o.marks.Update(input, w)
	before := o.idle
	o.idle = slices.ContainsFunc(o.received[:], func(in element.Watermark) bool { return in.Status == element.Idle && in.Time <= merged.Time })
	if o.idle {
		merged.Status = element.Idle
	}
	return merged, moved || o.idle != before
}

func (o *Interval) expire(number int, slot state.Slot) error {
	side := o.sides[number]
	_, to := o.reach(number)
	var gone [][]byte
	for more := true; more; gone = gone[:0] {
		more = false
		o.cursor.Begin(o.ctx.State, slot, side.id, nil)
		for key, value, ok := o.cursor.Next(); ok; key, value, ok = o.cursor.Next() {
			if end := timeOf(key) + to + o.grace(); end > o.marks.Passed() {
				o.ctx.State.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: end}) // older timers had no grace
				break
			}
			if more = len(gone) == pageRows; more {
				break
			}
			if e := read(key[timeBytes:], value); e.matches == 0 {
				if err := o.alone(number, e.row, e.count); err != nil {
					return err
				}
			}
			gone = append(gone, bytes.Clone(key))
		}
		for _, key := range gone {
			o.ctx.State.DeleteEntry(slot, side.id, key)
		}
	}
	return nil
}

// Timers does nothing, because only watermarks remove rows.
func (o *Interval) Timers(int64) error { return nil }

// Barrier snapshots both sides.
func (o *Interval) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: []snapshot.Item{o.marks.Item(o.ctx.Task)}}, nil
}

// EndOfInput keeps the state of the finished input, because the other input continues.
func (o *Interval) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Interval) Close() error { return nil }
