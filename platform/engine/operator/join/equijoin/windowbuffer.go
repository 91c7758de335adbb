package equijoin

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// An append-only inner window join buffers its rows as columns, and moves them to state only at a barrier or when the buffer
// is full. A window that has no rows in state is joined directly from the buffer, without an entry or a timer per key. That
// is the usual case if the inputs are window aggregations, which emit their rows just before the watermark.

const (
	maxBufferedBytes   = 32 << 20
	maxBufferedWindows = 1024
	// bufferedRowOverhead approximates the memory per row of the hash table that joins a window.
	bufferedRowOverhead = 48
)

// windowBuffer holds the rows that are not yet in state.
type windowBuffer struct {
	windows []*bufferedWindow // ordered by due
	spare   *bufferedWindow   // an empty window whose memory is reused
	bytes   int64

	keys     [sides]*hashkey.Key
	columns  [sides][]int // of the keys
	table    *hashkey.Table
	sequence hashkey.Sequence
	selected []int32
	heads    []int32 // by key number: the first right row
	next     []int32 // by right row: the next row of its key, or -1
}

type bufferedWindow struct {
	due   int64
	rows  [sides]*frame.Builder
	bytes int64
}

// newWindowBuffer returns nil if equal keys of the two inputs can have different hashes or window times.
func (o *Operator) newWindowBuffer() *windowBuffer {
	w, in := &windowBuffer{table: hashkey.NewTable(o.ctx.Inputs[1], o.ctx.Key[1])}, o.ctx.Inputs
	for side := range sides {
		w.keys[side] = hashkey.New(in[side], o.ctx.Key[side])
		for _, name := range o.ctx.Key[side] {
			w.columns[side] = append(w.columns[side], in[side].Index(name))
		}
	}
	for i, left := range w.columns[0] {
		if in[0].Fields[left].Type.Scale != in[1].Fields[w.columns[1][i]].Type.Scale {
			return nil
		}
	}
	if in[0].Fields[in[0].Index(o.config.Closes[0])].Type.Kind != in[1].Fields[in[1].Index(o.config.Closes[1])].Type.Kind {
		return nil
	}
	return w
}

// buffer copies the rows of a batch to their windows. It reports false, and copies nothing, if they must go to state
// because of a limit.
func (o *Operator) buffer(input int, b *batch.Batch) (bool, error) {
	w := o.buffered
	width := hashkey.WidestRow(b.Columns)
	if w.keys[input].MayBeTooLong(b.Columns) || width > state.MaxValueBytes/2 {
		return false, nil // some row may become a dead letter
	}
	rowBytes := int64(width + bufferedRowOverhead)
	size := rowBytes * int64(b.Len())
	if w.bytes+size > maxBufferedBytes || len(w.windows) >= maxBufferedWindows || !o.ctx.Memory.ReserveSpillable(size) {
		return false, o.storeBuffered()
	}
	rows := w.sequence.Of(b)
	for len(rows) > 0 {
		due, n := o.clock.Due(input, b, int(rows[0])), 0
		for w.selected = w.selected[:0]; n < len(rows) && o.clock.Due(input, b, int(rows[n])) == due; n++ {
			if !o.sides[input].nullKey(b, int(rows[n])) {
				w.selected = append(w.selected, rows[n])
			}
		}
		window := o.bufferedWindow(due)
		for i := range b.Columns {
			window.rows[input].Column(i).AppendRows(&b.Columns[i], w.selected)
		}
		window.bytes, rows = window.bytes+rowBytes*int64(n), rows[n:]
	}
	w.bytes += size
	return true, nil
}

func (o *Operator) bufferedWindow(due int64) *bufferedWindow {
	w := o.buffered
	at, found := slices.BinarySearchFunc(w.windows, due, func(b *bufferedWindow, due int64) int { return cmp.Compare(b.due, due) })
	if !found {
		if w.spare == nil {
			w.spare = &bufferedWindow{rows: [sides]*frame.Builder{frame.NewBuilder(o.ctx.Inputs[0]), frame.NewBuilder(o.ctx.Inputs[1])}}
		}
		w.spare.due = due
		w.windows, w.spare = slices.Insert(w.windows, at, w.spare), nil
	}
	return w.windows[at]
}

// takeBuffered passes the windows that are due by a time to consume, in order, and removes them.
func (o *Operator) takeBuffered(upTo int64, consume func(*bufferedWindow) error) error {
	for w := o.buffered; len(w.windows) > 0 && w.windows[0].due <= upTo; {
		window := w.windows[0]
		if err := consume(window); err != nil {
			return err
		}
		o.ctx.Memory.Release(window.bytes)
		w.bytes, window.bytes = w.bytes-window.bytes, 0
		window.rows[0].Reset()
		window.rows[1].Reset()
		w.windows[0], w.windows, w.spare = nil, w.windows[1:], window
	}
	return nil
}

// storeBuffered moves all buffered rows to state.
func (o *Operator) storeBuffered() error {
	if o.buffered == nil {
		return nil
	}
	return o.takeBuffered(element.MaxTime, o.storeWindow)
}

func (o *Operator) storeWindow(window *bufferedWindow) error {
	for input, rows := range window.rows {
		columns, out := rows.Columns(), batch.NewBuilder(rows.Schema())
		perBatch := max(1, min(batch.MaxRows, batch.MaxBytes/hashkey.WidestRow(columns)))
		for part := range slices.Chunk(o.buffered.sequence.First(rows.Rows()), perBatch) {
			for i := range columns {
				out.Column(i).AppendRows(&columns[i], part)
			}
			for range part {
				out.EndRow(batch.NoTime)
			}
			if err := o.store(input, out.Finish("", 0)); err != nil {
				return err
			}
			state.MakeRoom(o.ctx.State)
		}
	}
	return nil
}

// advanceBuffered handles a watermark.
func (o *Operator) advanceBuffered(input int, w element.Watermark) error {
	merged, moved := o.clock.Update(input, w)
	if !moved {
		return nil
	}
	if err := o.takeBuffered(o.clock.Passed(), func(window *bufferedWindow) error {
		if first, ok := o.ctx.State.NextTimer(state.EventTime); ok && first <= window.due {
			return o.storeWindow(window) // it may have rows in state
		}
		return o.joinWindow(window)
	}); err != nil {
		return err
	}
	return o.clock.Fire(o.ctx, merged, func(f state.Firing) error { return o.closeAppended(f.Slot) }, o.flushPairs)
}

// joinWindow emits the pairs of a window whose rows are all buffered.
func (o *Operator) joinWindow(window *bufferedWindow) error {
	if window.rows[0].Rows() == 0 || window.rows[1].Rows() == 0 {
		return nil
	}
	w, p := o.buffered, &o.appended.pairs
	columns := [sides][]frame.Column{window.rows[0].Columns(), window.rows[1].Columns()}
	w.index(columns[1], window.rows[1].Rows())
	probe := make([]frame.Column, len(columns[1])) // the left keys, at the positions of the right ones
	for i, at := range w.columns[1] {
		probe[at] = columns[0][w.columns[0][i]]
	}
	perBatch := max(1, min(batch.MaxRows, batch.MaxBytes/(hashkey.WidestRow(columns[0])+hashkey.WidestRow(columns[1]))))
	for left, number := range w.table.Lookup(probe, w.sequence.First(window.rows[0].Rows()), false) {
		if number == hashkey.Absent {
			continue
		}
		for right := w.heads[number]; right >= 0; right = w.next[right] {
			if p.rows.Add(0, int32(left), right); p.rows.Len() < perBatch {
				continue
			}
			if err := o.emitRows(columns); err != nil {
				return err
			}
		}
	}
	return o.emitRows(columns)
}

// index builds the hash table of the right rows. It chains the rows of each key in the order of their arrival.
func (w *windowBuffer) index(columns []frame.Column, rows int) {
	w.table.Reset()
	numbers := w.table.Lookup(columns, w.sequence.First(rows), true)
	w.heads, w.next = slices.Grow(w.heads[:0], w.table.Len())[:w.table.Len()], slices.Grow(w.next[:0], rows)[:rows]
	for i := range w.heads {
		w.heads[i] = -1
	}
	for row, number := range slices.Backward(numbers) {
		w.next[row], w.heads[number] = w.heads[number], int32(row)
	}
}
