package over

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// minTailRows is the number of rows from which a key gets a tail.
	minTailRows = 64
	// tailRowBytes is the approximate memory of a row in a tail, besides two copies of its values.
	tailRowBytes = 160
)

// tail caches the window of a key with updating results, positioned at its last row. Rows that arrive in order then
// extend the window, instead of causing all results of the key to be computed again. Tails are not stored.
type tail struct {
	window
	values *frame.Builder
	bytes  int64
}

// extensible reports whether a new last row leaves all other results unchanged.
func (c *Config) extensible() bool {
	return c.TTLMs == 0 && c.Following <= 0 && !c.ToLast && c.Skips == 0 && !slices.ContainsFunc(c.Places, func(p Call) bool {
		return p.Offset < 0 || p.Fn != Lag && p.Fn != RowNumber && p.Fn != Rank && p.Fn != DenseRank
	})
}

// follows reports whether the listed rows are inserts that sort after the last of the given entries.
func (o *Operator) follows(entries []eventtimebuffer.Entry, b *batch.Batch, rows []int32) bool {
	l := o.live
	return len(entries) > 0 && !slices.ContainsFunc(rows, func(row int32) bool {
		l.key = l.order.Append(l.key[:0], b.Columns, int(row))
		return batch.TakesBack(b.Kind(int(row))) || bytes.Compare(l.key, entries[len(entries)-1].Place()) <= 0
	})
}

// startTail creates the tail of a key from all of its rows.
func (o *Operator) startTail(key []byte, entries []eventtimebuffer.Entry) error {
	t := &tail{window: window{Operator: o}, values: frame.NewBuilder(o.ctx.Inputs[0])}
	t.rows.Accs, t.rows.GroupMaps = [][]byte{make([]byte, o.set.Width())}, &aggfunc.MemoryMaps{}
	o.live.tails[string(key)] = t
	if err := o.extend(t, entries); err != nil {
		return err
	}
	for i := range entries {
		if err := t.move(i); err != nil {
			return err
		}
	}
	return nil
}

func (o *Operator) dropTail(key []byte) {
	if t := o.live.tails[string(key)]; t != nil {
		o.ctx.Memory.Release(t.bytes)
		delete(o.live.tails, string(key))
	}
}

func (o *Operator) extend(t *tail, entries []eventtimebuffer.Entry) error {
	size := int64(0)
	for _, e := range entries {
		if err := o.live.rows.Read(e.Row, t.values, 0); err != nil {
			return fmt.Errorf("cannot read an OVER window row: %w", err)
		}
		size += int64(len(e.Key) + 2*len(e.Row) + tailRowBytes)
	}
	o.ctx.Memory.Charge(size)
	t.bytes += size
	t.all, t.columns = append(t.all, entries...), t.values.Columns()
	t.rows.Columns = t.columns
	t.ranks()
	return nil
}

// emitTail emits the results of the stored rows that follow a tail.
func (o *Operator) emitTail(slot state.Slot, t *tail) error {
	var fresh []eventtimebuffer.Entry
	from := len(t.all)
	for key, row := range o.ctx.State.Scan(slot, rowsWaiting, t.all[from-1].Key) {
		fresh = append(fresh, eventtimebuffer.Entry{Key: bytes.Clone(key), Row: bytes.Clone(row)})
	}
	if err := o.extend(t, fresh); err != nil {
		return err
	}
	for i := from; i < len(t.all); i++ {
		if err := t.append(i, o.out); err != nil {
			return err
		}
		if o.out.EndChange(batch.NoTime, batch.Insert); o.out.Full() {
			if err := o.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}
