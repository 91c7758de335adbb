package equijoin

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// An append-only inner join never has to look up a row by its content. It appends rows to a list instead, with all rows
// of a key in a batch in one entry.
//
//	| length 4 | the row, packed | and so on

// inOrder identifies such a state in the job graph. Joins that were planned earlier use a different format.
const inOrder = "sql join rows in order"

func (c *Config) appends() bool { return c.Join == Inner && !c.Changes[0] && !c.Changes[1] }

// mostTogether is the maximum size of an entry with several rows.
const mostTogether = 64 << 10

const lengthBytes = 4

// appended holds the additional fields of an append-only join.
type appended struct {
	table   keytable.Table
	cursors [sides]state.Cursor
	pages   [sides][][]byte // views of stored rows
	chunk   []byte          // the rows of a key in a batch
	ends    []int           // of its entries
	kept    []int32         // the rows themselves
	sizes   []int           // their packed sizes
	pairs   pendingPairs
}

// takeAppended joins the rows of a batch key by key. Their slots are already resolved.
func (o *Operator) takeAppended(input int, b *batch.Batch) error {
	a := &o.appended
	a.table.Fill(o.slots)
	own, other := o.sides[input], 1-input
	state.Warm(o.ctx.State, a.table.Slots, state.ID(other))
	for k, rows := range a.table.Rows(b) {
		slot := a.table.Slots[k]
		if own.nullKey(b, int(rows[0])) {
			continue // it cannot match, and an inner join emits only matches
		}
		rows, err := o.packAll(own, b, rows)
		if err != nil {
			return err
		}
		if o.clock != nil {
			o.clock.ArmAll(o.ctx.State, slot, input, b, rows)
		} else if err := o.pairWithStored(input, slot, b); err != nil {
			return err
		}
		from := 0
		for _, to := range a.ends {
			if err := o.ctx.State.AppendEntry(slot, own.id, a.chunk[from:to]); err != nil {
				return fmt.Errorf("cannot store the join rows: %w", err)
			}
			from = to
		}
	}
	return o.finishPairs(input, b)
}

// packAll packs the rows of a key into entries, and returns the rows that can be stored.
func (o *Operator) packAll(own *side, b *batch.Batch, rows []int32) ([]int32, error) {
	a := &o.appended
	a.chunk, a.ends, a.kept, a.sizes = a.chunk[:0], a.ends[:0], a.kept[:0], a.sizes[:0]
	begin := 0
	for _, row := range rows {
		from := len(a.chunk)
		a.chunk = own.format.Append(append(a.chunk, 0, 0, 0, 0), b.Columns, int(row))
		n := len(a.chunk) - from - lengthBytes
		if n > state.MaxValueBytes-headBytes {
			a.chunk = a.chunk[:from]
			if err := o.ctx.Refuse(tooLong(n), b, int(row)); err != nil {
				return nil, err
			}
			continue
		}
		binary.LittleEndian.PutUint32(a.chunk[from:], uint32(n))
		a.kept, a.sizes = append(a.kept, row), append(a.sizes, n)
		if from > begin && len(a.chunk)-begin > mostTogether { // this row starts the next entry
			a.ends, begin = append(a.ends, from), from
		}
	}
	if len(a.chunk) > begin {
		a.ends = append(a.ends, len(a.chunk))
	}
	return a.kept, nil
}

func tooLong(n int) string {
	return fmt.Sprintf("the row has %d bytes, but the limit for a join is %d: select fewer columns", n, state.MaxValueBytes-headBytes)
}

// eachPage visits views of a side's rows for a key, about pageBytes at a time.
func (o *Operator) eachPage(slot state.Slot, side int, visit func(rows [][]byte) error) error {
	cursor, page := &o.appended.cursors[side], &o.appended.pages[side]
	cursor.Begin(o.ctx.State, slot, state.ID(side), nil)
	for more := true; more; {
		*page = (*page)[:0]
		for size := 0; more && size < pageBytes; {
			var chunk []byte
			_, chunk, more = cursor.Next()
			for size += len(chunk); len(chunk) >= lengthBytes; {
				end := lengthBytes + int(binary.LittleEndian.Uint32(chunk))
				*page = append(*page, chunk[lengthBytes:end])
				chunk = chunk[end:]
			}
		}
		if len(*page) == 0 {
			break
		}
		if err := visit(*page); err != nil {
			return err
		}
	}
	return nil
}

// flushPairs emits the pending pairs that satisfy the condition.
func (o *Operator) flushPairs() error {
	if o.out.Len() == 0 {
		return nil
	}
	b := o.out.Finish("", 0)
	if o.condition != nil {
		v := b.View()
		var err error
		if v.Sel, err = o.chosen(b, v.Select(b.Physical())[:0], o.refuse); err != nil {
			v.Release()
			return err
		}
		b = v
	}
	return o.ctx.Output.Emit(0, b) // Emit releases an empty batch
}

// closeAppended joins all rows of a window that has ended, and deletes them.
func (o *Operator) closeAppended(slot state.Slot) error {
	err := o.eachPage(slot, 0, func(left [][]byte) error {
		return o.eachPage(slot, 1, func(right [][]byte) error { return o.pairAll(left, right) })
	})
	if err != nil {
		return err
	}
	for i := range o.sides {
		o.ctx.State.Clear(slot, o.sides[i].id)
	}
	return nil
}

func (o *Operator) pairAll(left, right [][]byte) error {
	for _, l := range left {
		for _, r := range right {
			if err := o.pair(o.out, l, r); err != nil {
				return err
			}
			if o.out.EndRow(batch.NoTime); o.out.Full() {
				if err := o.flushPairs(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
