package over

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// live emits results immediately and corrects them as rows are inserted and retracted. Because a row can change the
// results of all later rows, all rows of a key are stored, and they are recomputed for every batch that contains the
// key, unless the key has a tail or a block index.
type live struct {
	order  *ordering.Order
	keyer  *batch.Keyer
	rows   *packed.Format
	result *packed.Format
	slots  []state.Slot
	table  keytable.Table
	key    []byte
	row    []byte
	reach  *reach // nil if no key has an index

	tails   map[string]*tail       // by key
	indexes map[string]*blockIndex // by key
}

func (o *Operator) openLive() error {
	in := o.ctx.Inputs[0]
	l := &live{rows: packed.New(in), result: packed.New(o.out.Schema()), tails: map[string]*tail{}}
	l.reach, l.indexes = o.config.reach(o.set), map[string]*blockIndex{}
	var err error
	if l.order, err = ordering.New(o.config.Order, in); err != nil {
		return err
	}
	l.keyer, err = batch.NewKeyer(in, o.ctx.Key[0])
	o.live = l
	return err
}

// change applies the inserts and retractions of a batch.
func (o *Operator) change(b *batch.Batch) error {
	l := o.live
	b, err := l.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	s := o.ctx.State
	l.slots = s.Resolve(state.Keys{Bytes: l.keyer.Keys.Bytes, Offsets: l.keyer.Keys.Offsets}, l.keyer.Hashes, l.slots[:0])
	l.table.Fill(l.slots)
	for g, rows := range l.table.Rows(b) {
		if err := o.changeKey(l.table.Slots[g], b, rows); err != nil {
			return err
		}
	}
	return o.flush()
}

// changeKey applies the listed rows of one key and emits the changes of its results.
func (o *Operator) changeKey(slot state.Slot, b *batch.Batch, rows []int32) error {
	key, _ := o.ctx.State.Key(slot)
	if x := o.live.indexes[string(key)]; x != nil {
		err := o.changeBlocks(slot, x, b, rows)
		if x.rows < minIndexedRows {
			o.dropIndex(slot, x)
		}
		if x.rows == 0 {
			o.ctx.State.Clear(slot, nextNumber)
		}
		return err
	}
	if t := o.live.tails[string(key)]; t != nil {
		if o.follows(t.all, b, rows) && !o.ctx.Memory.ShouldSpill() {
			if err := o.keepRows(slot, b, rows); err != nil {
				return err
			}
			return o.emitTail(slot, t)
		}
		o.dropTail(key)
	}
	return o.recompute(slot, b, rows)
}

// recompute is changeKey for a key that has neither a tail nor an index. It creates one of them if the key has many rows.
func (o *Operator) recompute(slot state.Slot, b *batch.Batch, rows []int32) error {
	defer o.reader.Release()
	s := o.ctx.State
	before := o.reader.Read(slot, rowsWaiting, nil)
	if err := o.keepRows(slot, b, rows); err != nil {
		return err
	}
	after := o.reader.Read(slot, rowsWaiting, nil)
	blocks := split(block{}, after)
	if err := o.difference(before, after, blocks); err != nil {
		return err
	}
	switch key, _ := s.Key(slot); {
	case len(after) == 0:
		s.Clear(slot, nextNumber)
	case len(after) >= minTailRows && o.config.extensible() && o.follows(before, b, rows) && !o.ctx.Memory.ShouldSpill():
		return o.startTail(key, after)
	case len(after) >= minIndexedRows && o.live.reach != nil:
		x := &blockIndex{}
		o.live.indexes[string(key)] = x
		o.replaceBlocks(x, span{}, blocks)
	}
	return nil
}

func (o *Operator) keepRows(slot state.Slot, b *batch.Batch, rows []int32) error {
	for _, row := range rows {
		if err := o.keepRow(slot, b, int(row)); err != nil {
			return err
		}
	}
	return nil
}

func (o *Operator) keepRow(slot state.Slot, b *batch.Batch, row int) error {
	l, s := o.live, o.ctx.State
	place := l.order.Append(l.key[:0], b.Columns, row)
	l.row = l.rows.Append(l.row[:0], b.Columns, row)
	if k := b.Kind(row); k == batch.UpdateBefore || k == batch.Delete {
		var found []byte
		o.cursor.Begin(s, slot, rowsWaiting, place)
		for key, stored, ok := o.cursor.Next(); ok && found == nil && bytes.HasPrefix(key, place); key, stored, ok = o.cursor.Next() {
			if bytes.Equal(stored, l.row) {
				found = bytes.Clone(key)
			}
		}
		if found != nil {
			s.DeleteEntry(slot, rowsWaiting, found)
		}
		return nil
	}
	why := o.set.Refuses(b.Columns, row, o.ctx.NarrowKeys)
	if len(place)+ordering.NumberBytes > o.ctx.MaxSortKeyBytes() || len(l.row) > state.MaxValueBytes {
		why = "the row is too large to store: select fewer columns, or use shorter columns in ORDER BY"
	}
	if why != "" {
		return o.ctx.Refuse(why, b, row)
	}
	number := s.Mutable(slot, nextNumber, ordering.NumberBytes)
	next := binary.LittleEndian.Uint64(number) + 1
	binary.LittleEndian.PutUint64(number, next)
	l.key = ordering.Numbered(place, int64(next), false)
	if err := s.PutEntry(slot, rowsWaiting, l.key, l.row); err != nil {
		return fmt.Errorf("cannot store an OVER window row: %w", err)
	}
	return nil
}

// difference emits the results that differ between two versions of a range of rows. blocks divide the new version.
func (o *Operator) difference(before, after []eventtimebuffer.Entry, blocks []block) error {
	was, err := o.results(before, blocks[:1])
	if err != nil {
		return err
	}
	is, err := o.results(after, blocks)
	if err != nil {
		return err
	}
	for i, j := 0, 0; i < len(before) || j < len(after); {
		order := 0
		switch {
		case i == len(before):
			order = 1
		case j == len(after):
			order = -1
		default:
			order = bytes.Compare(before[i].Key, after[j].Key)
		}
		if order != 0 || !bytes.Equal(was[i], is[j]) {
			if order <= 0 {
				err = o.tell(was[i], batch.Delete)
			}
			if order >= 0 && err == nil {
				err = o.tell(is[j], batch.Insert)
			}
			if err != nil {
				return err
			}
		}
		if order <= 0 {
			i++
		}
		if order >= 0 {
			j++
		}
	}
	return nil
}

func (o *Operator) tell(row []byte, kind batch.Kind) error {
	if err := o.live.result.Read(row, o.out.Rows, 0); err != nil {
		return fmt.Errorf("cannot read an OVER window result: %w", err)
	}
	if o.out.EndChange(batch.NoTime, kind); o.out.Full() {
		return o.flush()
	}
	return nil
}

// results returns the packed output rows. It continues from the prefix of the first block, and sets those of the others.
func (o *Operator) results(all []eventtimebuffer.Entry, blocks []block) ([][]byte, error) {
	if len(all) == 0 {
		return nil, nil
	}
	for i := range all {
		if err := o.live.rows.Read(all[i].Row, o.rows.Rows, 0); err != nil {
			return nil, fmt.Errorf("cannot read an OVER window row: %w", err)
		}
		o.rows.EndRow(batch.NoTime)
	}
	b := o.rows.Finish("", 0)
	defer b.Release()
	w := &window{Operator: o, all: all, columns: b.Columns, before: blocks[0].prefix}
	w.rows = aggfunc.Rows{Columns: b.Columns, Accs: [][]byte{make([]byte, o.set.Width())}}
	copy(w.rows.Accs[0], w.before.acc)
	if o.set.UsesMaps() {
		w.rows.GroupMaps = &aggfunc.MemoryMaps{}
	}
	w.ranks()
	start, cumulative := 0, o.live.reach != nil && o.live.reach.cumulative
	for i := range all {
		if cumulative && len(blocks) > 1 && i == start+blocks[0].rows {
			start, blocks = i, blocks[1:]
			blocks[0].prefix = w.prefixAt(i)
		}
		if err := w.append(i, o.made); err != nil {
			return nil, err
		}
		o.made.EndRow(batch.NoTime)
	}
	made := o.made.Finish("", 0)
	defer made.Release()
	out := make([][]byte, len(all))
	for i := range out {
		out[i] = o.live.result.Append(nil, made.Columns, i)
	}
	return out, nil
}
