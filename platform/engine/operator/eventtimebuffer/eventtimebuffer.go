// Package eventtimebuffer keeps rows until their turn: until the watermark has passed their
// time, or the input has ended. They are then given out in order, key by key. It must
// not know what becomes of them.
package eventtimebuffer

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/ordering"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Options say how rows wait.
type Options struct {
	// Time is the column by which rows come in order, as the watermark passes them.
	// Empty: all wait for the end of the input, and are ordered by Order.
	Time  string
	Order []ordering.By
	// Then orders rows of one time; others stand as they came.
	Then []ordering.By
	// Rows and Next are the operator's states: see States.
	Rows, Next state.ID
	// Refuses says why a row cannot be taken; nil: every one can.
	Refuses func(b *batch.Batch, row int) string
}

// States are the two states that a queue needs, for rows of a schema.
func States(rows string) []jobgraph.State {
	return []jobgraph.State{
		{Name: "waiting", Kind: "map", Form: "hosted", Codec: "sql rows", Value: rows},
		{Name: "next", Kind: "value", Form: "framed", Codec: "number"},
	}
}

// Entry is a row that is kept: its place in the order, with its number, and the row.
type Entry struct{ Key, Row []byte }

// Place is where the row stands in the order, whatever its number.
func (e *Entry) Place() []byte { return e.Key[:len(e.Key)-ordering.NumberBytes] }

// Queue has the rows of one input that wait.
type Queue struct {
	Format *packed.Format

	options Options
	ctx     *operator.Context
	order   *ordering.Order
	keyer   *batch.Keyer
	clock   *trigger.Clock // nil: they wait for the end
	slots   []state.Slot
	key     []byte
	row     []byte
	cursor  state.Cursor
}

// New makes the queue of an operator's only input.
func New(ctx *operator.Context, o Options) (*Queue, error) {
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return nil, fmt.Errorf("an event-time buffer requires one keyed input, got %d inputs and %d keys", len(ctx.Inputs), len(ctx.Key))
	}
	in := ctx.Inputs[0]
	q := &Queue{options: o, ctx: ctx, Format: packed.New(in)}
	var err error
	if q.keyer, err = batch.NewKeyer(in, ctx.Key[0]); err != nil {
		return nil, err
	}
	by := o.Order
	if o.Time != "" {
		by = append([]ordering.By{{Column: o.Time}}, o.Then...)
		if q.clock, err = trigger.New(ctx.Inputs, []string{o.Time}, ctx.Restored); err != nil {
			return nil, err
		}
	}
	q.order, err = ordering.New(by, in)
	return q, err
}

// Put has rows wait. It takes b over.
func (q *Queue) Put(b *batch.Batch) error {
	if q.clock != nil {
		var late int
		b, late = q.clock.Open(0, b)
		q.ctx.Meter.LateRecords.Add(uint64(late))
	}
	b, err := q.keyer.EncodeFitting(b, q.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	s := q.ctx.State
	q.slots = s.Resolve(state.Keys{Bytes: q.keyer.Keys.Bytes, Offsets: q.keyer.Keys.Offsets}, q.keyer.Hashes, q.slots[:0])
	for i, slot := range q.slots {
		row := b.Row(i)
		number := s.Mutable(slot, q.options.Next, ordering.NumberBytes)
		next := binary.LittleEndian.Uint64(number) + 1
		q.key = ordering.Numbered(q.order.Append(q.key[:0], b.Columns, row), int64(next), false)
		q.row = q.Format.Append(q.row[:0], b.Columns, row)
		if why := q.refuses(b, row); why != "" {
			if err := q.ctx.Refuse(why, b, row); err != nil {
				return err
			}
			continue
		}
		binary.LittleEndian.PutUint64(number, next)
		if err := s.PutEntry(slot, q.options.Rows, q.key, q.row); err != nil {
			return fmt.Errorf("store a buffered row: %w", err)
		}
		if q.clock != nil {
			q.clock.Arm(s, slot, 0, b, row)
		}
	}
	return nil
}

func (q *Queue) refuses(b *batch.Batch, row int) string {
	if len(q.key) > state.MaxEntryKeyBytes || len(q.row) > state.MaxValueBytes {
		return "the row is too large to store: select fewer columns, or order by shorter ones"
	}
	if q.options.Refuses != nil {
		return q.options.Refuses(b, row)
	}
	return ""
}

// Read gives the entries of a state up to a place; nil: all.
func Read(b state.Backend, cursor *state.Cursor, slot state.Slot, id state.ID, to []byte) []Entry {
	var out []Entry
	cursor.Begin(b, slot, id, nil)
	for k, v, ok := cursor.Next(); ok; k, v, ok = cursor.Next() {
		if to != nil && bytes.Compare(k[:min(len(to), len(k)-ordering.NumberBytes)], to) > 0 {
			break
		}
		out = append(out, Entry{bytes.Clone(k), bytes.Clone(v)})
	}
	return out
}

// Take gives the rows of a key whose turn has come, in order, and forgets them.
func (q *Queue) Take(slot state.Slot) []Entry {
	var to []byte
	if q.clock != nil {
		to = ordering.OfTime(q.clock.Passed() - trigger.Millisecond + 1)
	}
	out := Read(q.ctx.State, &q.cursor, slot, q.options.Rows, to)
	for _, e := range out {
		q.ctx.State.DeleteEntry(slot, q.options.Rows, e.Key)
	}
	return out
}

// AtEnd tells whether rows wait for the end of the input.
func (q *Queue) AtEnd() bool { return q.clock == nil }

// Watermark calls release for each key that has rows whose turn has come, then flush,
// and passes the watermark on. There is none for rows that wait for the end.
func (q *Queue) Watermark(input int, w element.Watermark, release func(state.Slot) error, flush func() error) error {
	if q.clock == nil {
		return nil
	}
	return q.clock.Advance(q.ctx, input, w, release, flush)
}

// End calls release for all keys, if their rows waited for the end.
func (q *Queue) End(release func(state.Slot) error, flush func() error) error {
	if q.clock != nil {
		return nil
	}
	var all []state.Slot
	for slot := range q.ctx.State.Keys() {
		all = append(all, slot)
	}
	for _, slot := range all {
		if err := release(slot); err != nil {
			return err
		}
	}
	return flush()
}

// Snapshot freezes the operator's state, with the watermark.
func (q *Queue) Snapshot() operator.Snapshot {
	return q.clock.Snapshot(q.ctx)
}
