package rank

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// Where few rows of a group are wanted, and none is ever taken back, they are one value:
//
//	| length of the place 4 | length of the row 4 | the place in the order | the row | and so on, in order

// fewRows is how the graph calls such a state. One planned before has another form.
const fewRows = "sql first rows"

// mostFew is how many rows are few.
const mostFew = 16

func (c *Config) few() bool { return !c.Changes && c.Last > 0 && c.Last <= mostFew }

const fewHead = 8

// few is the rows of the group at hand.
type few struct {
	bytes []byte // what was kept, and behind it what has come
	rows  []piece
	was   []piece // before the batch

	before, after []entry
	value         []byte
}

// piece is where a row stands in bytes: its place, then the row.
type piece struct{ from, row, to int }

func (f *few) place(p piece) []byte { return f.bytes[p.from:p.row:p.row] }

func (f *few) views(out []entry) []entry {
	for _, p := range f.rows {
		out = append(out, entry{f.place(p), f.bytes[p.row:p.to:p.to]})
	}
	return out
}

func (o *Operator) load(slot state.Slot) {
	f := &o.few
	kept, _ := o.ctx.State.Get(slot, rows)
	f.bytes, f.rows = append(f.bytes[:0], kept...), f.rows[:0]
	for at := 0; at < len(f.bytes); {
		row := at + fewHead + int(binary.LittleEndian.Uint32(f.bytes[at:]))
		to := row + int(binary.LittleEndian.Uint32(f.bytes[at+4:]))
		f.rows = append(f.rows, piece{at + fewHead, row, to})
		at = to
	}
}

// next is a number behind those of the rows that are kept.
func (f *few) next(lastWins bool) int64 {
	latest := int64(0)
	for _, p := range f.rows {
		n := int64(binary.BigEndian.Uint64(f.bytes[p.row-ordering.NumberBytes:]))
		if lastWins {
			n = math.MaxInt64 - n
		}
		latest = max(latest, n)
	}
	return latest + 1
}

// takeFew takes in the rows of one group.
func (o *Operator) takeFew(b *batch.Batch, slot state.Slot, wanted []int32) error {
	if o.clock != nil {
		o.clock.ArmAll(o.ctx.State, slot, 0, b, wanted)
	}
	o.load(slot)
	f := &o.few
	f.was = append(f.was[:0], f.rows...)
	number, changed := f.next(o.config.LastWins), false
	for _, row := range wanted {
		from := len(f.bytes)
		f.bytes = ordering.Numbered(o.order.Append(f.bytes, b.Columns, int(row)), number, o.config.LastWins)
		p := piece{from, len(f.bytes), 0}
		if n := len(f.rows); n == int(o.last) && bytes.Compare(f.place(p), f.place(f.rows[n-1])) > 0 {
			f.bytes = f.bytes[:from] // it can never be wanted
			continue
		}
		f.bytes = o.format.Append(f.bytes, b.Columns, int(row))
		p.to = len(f.bytes)
		if size, most := p.to-from, state.MaxValueBytes/int(o.last)-fewHead; size > most {
			f.bytes = f.bytes[:from]
			if err := o.ctx.Refuse(fmt.Sprintf("the row has %d bytes including its sort key, and the limit per row of a top-%d query is %d: select fewer columns", size, o.last, most), b, int(row)); err != nil {
				return err
			}
			continue
		}
		at := len(f.rows)
		for at > 0 && bytes.Compare(f.place(p), f.place(f.rows[at-1])) < 0 {
			at--
		}
		if f.rows = slices.Insert(f.rows, at, p); len(f.rows) > int(o.last) {
			f.rows = f.rows[:o.last]
		}
		number++
		changed = true
	}
	if !changed {
		return nil
	}
	f.value = f.value[:0]
	for _, p := range f.rows {
		f.value = binary.LittleEndian.AppendUint32(f.value, uint32(p.row-p.from))
		f.value = binary.LittleEndian.AppendUint32(f.value, uint32(p.to-p.row))
		f.value = append(f.value, f.bytes[p.from:p.to]...)
	}
	if err := o.ctx.State.Put(slot, rows, f.value); err != nil {
		return fmt.Errorf("store top-N rows: %w", err)
	}
	if o.config.once() {
		return nil
	}
	f.after = f.views(f.after[:0])
	f.rows, f.was = f.was, f.rows
	f.before = f.views(f.before[:0])
	return o.difference(f.before, f.after, 0)
}
