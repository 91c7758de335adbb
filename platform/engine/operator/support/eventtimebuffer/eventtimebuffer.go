// Package eventtimebuffer buffers rows until the watermark passes their time or the input ends, and
// then releases them in order, key by key.
package eventtimebuffer

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Options configures the order and the release of rows.
type Options struct {
	// Time is the event time column. Rows are released in its order as the watermark passes them. If it is empty, all
	// rows are buffered until the end of the input and sorted by Order.
	Time  string
	Order []ordering.By
	// Then orders rows with equal times. Remaining ties keep their arrival order.
	Then []ordering.By
	// Rows and Next are the operator's states: see States.
	Rows, Next state.ID
	// Refuses, if set, returns the reason why a row is rejected.
	Refuses func(b *batch.Batch, row int) string
	// Closed deletes the operator's state of a key; see ScheduleClose.
	Closed func(state.Slot)
}

// States returns the two states that a queue requires for a schema.
func States(rows string) []jobgraph.State {
	return []jobgraph.State{
		{Name: "waiting", Kind: "map", Form: "hosted", Codec: "sql rows", Value: rows},
		{Name: "next", Kind: "value", Form: "framed", Codec: "number"},
	}
}

// Entry is a buffered row with its sort key and sequence number.
type Entry struct{ Key, Row []byte }

// Place returns the row's sort key without its sequence number.
func (e *Entry) Place() []byte { return e.Key[:len(e.Key)-ordering.NumberBytes] }

// Queue buffers the rows of one input.
type Queue struct {
	Format *packed.Format

	options Options
	ctx     *operator.Context
	order   *ordering.Order
	keyer   *batch.Keyer
	clock   *trigger.Clock // nil if rows wait for the end of the input
	slots   []state.Slot
	key     []byte
	row     []byte
}

// New returns the queue of an operator's only input.
func New(ctx *operator.Context, o Options) (*Queue, error) {
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return nil, fmt.Errorf("an event-time buffer requires one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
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

// Put buffers rows. It takes ownership of b.
func (q *Queue) Put(b *batch.Batch) error {
	if q.clock != nil {
		timed, err := q.clock.RejectNullTimes(q.ctx, 0, b)
		if err != nil {
			return err
		}
		if b, err = q.clock.Open(q.ctx, 0, timed); err != nil {
			return err
		}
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
			return fmt.Errorf("cannot store a buffered row: %w", err)
		}
		if q.clock != nil {
			q.clock.Arm(s, slot, 0, b, row)
		}
	}
	return nil
}

func (q *Queue) refuses(b *batch.Batch, row int) string {
	if len(q.key) > q.ctx.MaxSortKeyBytes() || len(q.row) > state.MaxValueBytes {
		return "the row is too large to store: select fewer columns, or use shorter columns in ORDER BY"
	}
	if q.options.Refuses != nil {
		return q.options.Refuses(b, row)
	}
	return ""
}

// Take removes and returns the due rows of a key, in order.
func (q *Queue) Take(r *Reader, slot state.Slot) []Entry {
	var to []byte
	if q.clock != nil {
		to = ordering.OfTime(q.horizon())
	}
	out := r.Read(slot, q.options.Rows, to)
	for _, e := range out {
		q.ctx.State.DeleteEntry(slot, q.options.Rows, e.Key)
	}
	return out
}

// Passed returns the watermark up to which rows have been released. The queue must have a time column.
func (q *Queue) Passed() int64 { return q.clock.Passed() }

// AtEnd reports whether rows are buffered until the end of the input.
func (q *Queue) AtEnd() bool { return q.clock == nil }

// Watermark calls release for each key with due rows, calls flush, and forwards the watermark. It
// forwards nothing if rows are buffered until the end of the input.
func (q *Queue) Watermark(input int, w element.Watermark, release func(state.Slot) error, flush func() error) error {
	if q.clock == nil {
		return nil
	}
	return q.clock.AdvanceTimers(q.ctx, input, w, func(f state.Firing) error {
		err := release(f.Slot)
		if err == nil && f.Timer.Name == closeTimer && q.Forget(f.Slot) {
			q.options.Closed(f.Slot)
		}
		return err
	}, flush)
}

// End calls release for all keys, if rows were buffered until the end of the input.
func (q *Queue) End(release func(state.Slot) error, flush func() error) error {
	if q.clock != nil {
		return nil
	}
	if err := state.Each(q.ctx.State, q.ctx.Clock, release); err != nil {
		return err
	}
	return flush()
}

// Snapshot captures the operator's state and its watermark.
func (q *Queue) Snapshot() operator.Snapshot {
	return q.clock.Snapshot(q.ctx)
}
