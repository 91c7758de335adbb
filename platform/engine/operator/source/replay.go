package source

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// replayRows is the maximum size of a replayed batch.
	replayRows = 256
	// replaySkew is how far a replayed batch can run ahead of other splits, in microseconds of record time.
	replaySkew = 10_000
)

// Replay emits the records of held sources up to their bounds, in the caller's goroutine. The sources must have been
// created with Deps.Replayed. A source that is not held emits its backlog.
//
// Replay merges the splits by record time, and forms batches that depend only on the records, not on how the connector
// has fetched them. Two replays of the same records therefore emit the same batches and watermarks in the same order.
// It calls advance with the time of the first record of each batch, and ended for each source whose input ends.
func Replay(sources []*Operator, advance func(micros int64) error, ended func(id string) error) error {
	var cursors []*cursor
	defer func() {
		for _, c := range cursors {
			c.release()
		}
	}()
	finish := func(o *Operator) error {
		if err := o.passWatermark(); err != nil || !o.Done() {
			return err
		}
		return ended(o.ctx.Operator)
	}
	for _, o := range sources {
		for i, s := range o.splits {
			if s.reader != nil {
				cursors = append(cursors, &cursor{o: o, split: i, builder: batch.NewBuilder(o.ctx.Outputs[Rows])})
			}
		}
		if err := finish(o); err != nil {
			return err
		}
	}
	for {
		first, limit, err := earliest(cursors)
		if first == nil {
			return err
		}
		if first.rows == nil {
			first.done = true
			if err = first.o.handle(first.split, *first.last, first.o.ctx.Clock()); err == nil {
				err = finish(first.o)
			}
		} else if err = advance(first.time()); err == nil {
			err = first.emit(limit)
		}
		if err != nil {
			return err
		}
	}
}

// earliest returns the cursor whose next record is the oldest, or nil, and the latest record time that it may emit.
func earliest(cursors []*cursor) (first *cursor, limit int64, err error) {
	limit = math.MaxInt64
	for _, c := range cursors {
		if c.done {
			continue
		}
		if err := c.fill(); err != nil {
			return nil, 0, err
		}
		switch {
		case first == nil:
			first = c
		case c.time() < first.time():
			first, limit = c, first.time()
		default:
			limit = min(limit, c.time())
		}
	}
	return first, min(limit, math.MaxInt64-replaySkew) + replaySkew, nil
}

// cursor is the position of a replay in one split.
type cursor struct {
	o       *Operator
	split   int
	builder *batch.Builder
	rows    *batch.Batch // fetched, and emitted up to next
	next    int
	after   connector.Position
	last    *fetched // reports the split's arrival at its bound; nil until the reader has got there
	done    bool

	restricted restrictions // of rows
}

// time returns the time of the next record. A split that has only its arrival left is the earliest.
func (c *cursor) time() int64 {
	if c.rows == nil {
		return math.MinInt64
	}
	return c.rows.Time(c.rows.Row(c.next))
}

func (c *cursor) release() {
	if c.rows != nil {
		c.rows.Release()
	}
	c.rows, c.next = nil, 0
}

// fill reads until the cursor has a record or has reached the bound.
func (c *cursor) fill() error {
	s := c.o.splits[c.split]
	for {
		if c.rows != nil && c.next == c.rows.Len() {
			c.release()
		}
		if c.rows != nil || c.last != nil {
			return nil
		}
		f, _ := c.read()
		switch {
		case f.ended:
			c.last = &fetched{ended: true}
			return nil
		case f.err != nil:
			return fmt.Errorf("cannot read split %q of source %s: %w", s.id, c.o.ctx.Operator, f.err)
		case f.Skipped != nil:
			c.rows = f.Batch // so that it is released
			return fmt.Errorf("cannot replay source %s: %w", c.o.ctx.Operator, f.Skipped)
		case f.Hold != connector.BeforeHold && f.Batch == nil && f.Warning != "": // the reader has arrived by other records
			return fmt.Errorf("cannot replay source %s: %s", c.o.ctx.Operator, f.Warning)
		case f.last:
			c.last = &fetched{Fetch: connector.Fetch{After: f.After, Hold: f.Hold, Drained: f.Drained}}
		}
		c.rows, c.after, c.restricted = f.Batch, f.After, f.restricted
		if err := c.o.reject(s, f.Rejected); err != nil {
			return err
		}
	}
}

// read waits for the next fetch of the split.
func (c *cursor) read() (fetched, bool) {
	out := c.o.splits[c.split].next(c.o.life)
	out.last = out.last || out.Drained && (!c.o.held() || c.o.config.Hold != "")
	return out, true
}

// emit emits the next records as one batch, up to the first one that is later than limit.
func (c *cursor) emit(limit int64) error {
	var origin batch.Origin
	var restricted restrictions
	changelog := false
	for c.rows != nil && c.time() <= limit && c.builder.Len() < replayRows && !c.builder.Full() {
		b, row := c.rows, c.rows.Row(c.next)
		c.builder.Rows.AppendRow(b.Columns, row)
		if o := b.Origin; o == nil {
			c.builder.EndChange(b.Time(row), b.Kind(row))
		} else {
			origin.Topic, origin.Partition = o.Topic, o.Partition
			c.builder.EndReadChange(b.Time(row), o.Sequences[row], o.Rows[row], b.Kind(row))
		}
		if r := c.restricted.of(b, row); r != nil {
			restricted.set(offsetOf(b, row), r)
		}
		changelog = changelog || b.Kinds != nil
		c.next++
		if err := c.fill(); err != nil {
			return err
		}
	}
	b := c.builder.Finish(origin.Topic, origin.Partition)
	if !changelog {
		b.Kinds = nil
	}
	if err := c.o.handle(c.split, fetched{Fetch: connector.Fetch{Batch: b, After: c.after}, restricted: restricted}, c.o.ctx.Clock()); err != nil {
		return err
	}
	return c.o.passWatermark()
}
