package equijoin

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/join/pairs"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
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
	table     keytable.Table
	resolvers [sides]*keytable.Resolver
	cursors   [sides]state.Cursor
	pages     [sides][][]byte // views of stored rows
	chunk     []byte          // the rows of a key in a batch
	ends      []int           // of its entries
	kept      []int32         // the rows themselves
	packed    []byte          // the memory of chunk
	pairs     pendingPairs
}

func (o *Operator) openAppended() (err error) {
	a := &o.appended
	for i, in := range o.ctx.Inputs {
		a.resolvers[i] = keytable.NewResolver(o.sides[i].keyer, in, o.ctx.Key[i])
		a.pairs.unpacked[i] = frame.NewBuilder(in)
	}
	a.pairs.rows, err = pairs.NewBuilder(o.out.Schema(), len(o.ctx.Inputs[0].Fields))
	return err
}

// takeAppended joins the rows of a batch key by key. It takes ownership of b.
func (o *Operator) takeAppended(input int, b *batch.Batch) error {
	a, own := &o.appended, o.sides[input]
	b, err := a.resolvers[input].Resolve(&a.table, o.ctx.State, b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	packed.Prefetch(b.Columns, b.Len())
	groups := a.table.Rows(b)
	fixed, stride := a.packFixed(own, b)
	state.Warm(o.ctx.State, a.table.Slots, state.ID(1-input))
	for k, rows := range groups {
		slot := a.table.Slots[k]
		switch {
		case stride > 0:
			fixed = a.takeFixed(fixed, stride, rows)
		case own.nullKey(b, int(rows[0])):
			continue // it cannot match, and an inner join emits only matches
		default:
			if err := o.packAll(own, b, rows); err != nil {
				return err
			}
		}
		if o.clock != nil {
			o.clock.ArmAll(o.ctx.State, slot, input, b, a.kept)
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

// packFixed packs all rows of a batch in the order of their keys, if they have the same size and no NULLs. It returns them
// and the distance between them, or 0.
func (a *appended) packFixed(own *side, b *batch.Batch) ([]byte, int) {
	size := own.format.FixedSize(b.Columns)
	if size == 0 || lengthBytes+size > mostTogether {
		return nil, 0
	}
	var length [lengthBytes]byte
	binary.LittleEndian.PutUint32(length[:], uint32(size))
	a.packed = own.format.AppendFixed(a.packed[:0], length[:], b.Columns, a.table.Sorted())
	return a.packed, lengthBytes + size
}

// takeFixed is packAll for the next key in the result of packFixed. It returns the rows of the remaining keys.
func (a *appended) takeFixed(fixed []byte, stride int, rows []int32) []byte {
	a.chunk, a.kept, a.ends = fixed[:stride*len(rows)], rows, a.ends[:0]
	for end := 0; len(a.chunk)-end > mostTogether; {
		end += mostTogether / stride * stride
		a.ends = append(a.ends, end)
	}
	a.ends = append(a.ends, len(a.chunk))
	return fixed[len(a.chunk):]
}

// packAll packs the rows of a key into entries, and rejects those that cannot be stored. It overwrites rows.
func (o *Operator) packAll(own *side, b *batch.Batch, rows []int32) error {
	a := &o.appended
	chunk, kept, begin := a.packed[:0], rows[:0], 0
	a.ends = a.ends[:0]
	for _, row := range rows {
		from := len(chunk)
		chunk = own.format.Append(append(chunk, 0, 0, 0, 0), b.Columns, int(row))
		n := len(chunk) - from - lengthBytes
		if n > state.MaxValueBytes-headBytes {
			chunk = chunk[:from]
			if err := o.ctx.Refuse(tooLong(n), b, int(row)); err != nil {
				return err
			}
			continue
		}
		binary.LittleEndian.PutUint32(chunk[from:], uint32(n))
		kept = append(kept, row)
		if from > begin && len(chunk)-begin > mostTogether { // this row starts the next entry
			a.ends, begin = append(a.ends, from), from
		}
	}
	if len(chunk) > begin {
		a.ends = append(a.ends, len(chunk))
	}
	a.packed, a.chunk, a.kept = chunk, chunk, kept
	return nil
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
	return o.emitMatching(o.out.Finish("", 0))
}

// emitMatching emits the pairs of a batch that satisfy the condition. It takes ownership of b.
func (o *Operator) emitMatching(b *batch.Batch) error {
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
