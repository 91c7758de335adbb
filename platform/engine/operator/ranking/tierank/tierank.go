package tierank

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// peers are the rows of a key that have the same sort key.
type peers struct {
	place []byte // the sort key
	rank  int64
}

// ranking lists the peers up to the last selected rank, in order.
type ranking struct {
	peers []peers
	full  bool // rows that sort after all of them are not selected
}

// find returns the rank of a sort key, or 0 if it is not listed. beyond is set if it cannot have a selected rank.
func (r *ranking) find(place []byte) (rank int64, beyond bool) {
	at, found := slices.BinarySearchFunc(r.peers, place, func(p peers, place []byte) int { return bytes.Compare(p.place, place) })
	if found {
		return r.peers[at].rank, false
	}
	return 0, r.full && at == len(r.peers)
}

// Operator ranks one input.
type Operator struct {
	ctx    *operator.Context
	config Config
	order  *ordering.Order
	keyer  *batch.Keyer
	format *packed.Format
	out    *batch.Builder

	slots      []state.Slot
	table      keytable.Table
	cursor     state.Cursor
	key, entry []byte
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	in := ctx.Inputs[0]
	out, err := native.Numbered(in, o.config.Number)
	if err != nil {
		return err
	}
	o.ctx, o.format, o.out = ctx, packed.New(in), batch.NewBuilder(out)
	if o.order, err = ordering.New(o.config.Order, in); err != nil {
		return err
	}
	o.keyer, err = batch.NewKeyer(in, ctx.Key[0])
	return err
}

// Process applies a batch and emits the changes within the selected ranks.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	b, err := o.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.slots[:0])
	o.table.Fill(o.slots)
	for g, rows := range o.table.Rows(b) {
		if err := o.changeKey(o.table.Slots[g], b, rows); err != nil {
			return err
		}
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// changeKey emits each change with the rank that its peers had before the batch, and then moves the peers whose rank has
// changed. Other stored rows are not read, so the work does not grow with the number of ties.
func (o *Operator) changeKey(slot state.Slot, b *batch.Batch, rows []int32) error {
	before := o.ranking(slot)
	for _, row := range rows {
		if err := o.apply(slot, &before, b, int(row)); err != nil {
			return err
		}
	}
	after := o.ranking(slot)
	if err := o.emitMoved(slot, &before, &after, batch.Delete); err != nil {
		return err
	}
	if !o.config.Changes && after.full {
		last := after.peers[len(after.peers)-1].place
		o.deleteAfter(slot, peersState, last)
		o.deleteAfter(slot, rowsState, slices.Concat(last, bytes.Repeat([]byte{0xff}, digestBytes)))
	}
	return o.emitMoved(slot, &after, &before, batch.Insert)
}

func (o *Operator) ranking(slot state.Slot) (r ranking) {
	rank := int64(1)
	o.cursor.Begin(o.ctx.State, slot, peersState, nil)
	for !r.full {
		place, count, ok := o.cursor.Next()
		if !ok {
			break
		}
		r.peers = append(r.peers, peers{bytes.Clone(place), rank})
		if o.config.Dense {
			rank++
		} else {
			rank += countOf(count)
		}
		r.full = rank > o.config.Last
	}
	return r
}

func countOf(entry []byte) int64 { return int64(binary.LittleEndian.Uint64(entry)) }

// apply stores or deletes one row. It ignores the retraction of a row that is not stored.
func (o *Operator) apply(slot state.Slot, before *ranking, b *batch.Batch, row int) error {
	kind, delta := batch.Insert, int64(1)
	if batch.TakesBack(b.Kind(row)) {
		kind, delta = batch.Delete, -1
	}
	o.key = o.order.Append(o.key[:0], b.Columns, row)
	rank, beyond := before.find(o.key)
	if beyond && !o.config.Changes {
		return nil
	}
	o.entry = o.format.Append(binary.LittleEndian.AppendUint64(o.entry[:0], 0), b.Columns, row)
	if len(o.key)+digestBytes > o.ctx.MaxSortKeyBytes() || len(o.entry) > state.MaxValueBytes {
		if delta < 0 {
			return nil
		}
		return o.ctx.Refuse("the row is too large to store: select fewer columns, or use shorter columns in ORDER BY", b, row)
	}
	digest, place := sha256.Sum256(o.entry[countBytes:]), len(o.key)
	o.key = append(o.key, digest[:digestBytes]...)
	if applied, err := o.count(slot, rowsState, o.key, o.entry, delta); err != nil || !applied {
		return err
	}
	if _, err := o.count(slot, peersState, o.key[:place], o.entry[:countBytes], delta); err != nil || rank < o.config.First {
		return err
	}
	return o.emit(o.entry, rank, kind)
}

// count adds to the count at the start of an entry, and stores the entry unless the count is no longer positive. It returns
// false if the count would become negative.
func (o *Operator) count(slot state.Slot, id state.ID, key, entry []byte, delta int64) (applied bool, err error) {
	if old, ok := o.ctx.State.GetEntry(slot, id, key); ok {
		delta += countOf(old)
	}
	if delta <= 0 {
		o.ctx.State.DeleteEntry(slot, id, key)
		return delta == 0, nil
	}
	binary.LittleEndian.PutUint64(entry, uint64(delta))
	if err := o.ctx.State.PutEntry(slot, id, key, entry); err != nil {
		return false, fmt.Errorf("cannot store a top-N row: %w", err)
	}
	return true, nil
}

// emitMoved emits the selected rows of one ranking that the other does not select in the same way.
func (o *Operator) emitMoved(slot state.Slot, own, other *ranking, kind batch.Kind) error {
	for _, p := range own.peers {
		rank, _ := other.find(p.place)
		if p.rank < o.config.First || rank == p.rank || rank >= o.config.First && o.config.Number == "" {
			continue
		}
		o.cursor.Begin(o.ctx.State, slot, rowsState, p.place)
		for key, entry, ok := o.cursor.Next(); ok && bytes.HasPrefix(key, p.place); key, entry, ok = o.cursor.Next() {
			for range countOf(entry) {
				if err := o.emit(entry, p.rank, kind); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (o *Operator) deleteAfter(slot state.Slot, id state.ID, after []byte) {
	var keys [][]byte
	o.cursor.Begin(o.ctx.State, slot, id, after)
	for key, _, ok := o.cursor.Next(); ok; key, _, ok = o.cursor.Next() {
		keys = append(keys, bytes.Clone(key))
	}
	for _, key := range keys {
		o.ctx.State.DeleteEntry(slot, id, key)
	}
}

func (o *Operator) emit(entry []byte, rank int64, kind batch.Kind) error {
	if err := o.format.Read(entry[countBytes:], o.out.Rows, 0); err != nil {
		return fmt.Errorf("cannot read a top-N row: %w", err)
	}
	if o.config.Number != "" {
		o.out.Column(o.format.Len()).AppendInt64(rank)
	}
	if o.out.EndChange(batch.NoTime, kind); o.out.Full() {
		return operator.Flush(o.ctx.Output, o.out)
	}
	return nil
}

// Watermark forwards the watermark.
func (o *Operator) Watermark(_ int, w element.Watermark) error { return o.ctx.Output.Watermark(w) }

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the rows.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}

// EndOfInput does nothing, because the result is always up to date.
func (o *Operator) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Operator) Close() error { return nil }
