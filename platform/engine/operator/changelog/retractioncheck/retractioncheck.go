// Package retractioncheck is the native operator that removes the unmatched retractions from a changelog without a
// primary key, and reports them as row errors. It is keyed by a digest of the row, and counts the copies of each row.
//
// The partitions of a log are read concurrently, so a retraction can overtake its row. The row then cancels the retraction
// and its error, and neither is emitted. The output thus depends only on the net count of a row, which is right for every
// complete changelog. If all rows come from one partition, their order is known, and a later row cancels nothing.
package retractioncheck

import (
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "retractions"

// Config is the operator's configuration in a job graph.
type Config struct {
	// Digested is the schema of the columns in the digest. Only pipeline files set it, because names identify their state.
	Digested string `json:"digested,omitempty"`
}

// Reason is the error of an unmatched retraction.
const Reason = "the changelog retracts a row that it has not inserted, so it is incomplete, or its before images differ from its rows; " +
	"declare the table's PRIMARY KEY"

// counts is the state of a row. The last two fields are omitted unless there are unmatched retractions.
//
//	| copies, a uvarint | unmatched retractions, a uvarint | the partition of the last one 8 |
const counts state.ID = 0

// partitionItem is the kind of the item that stores Operator.seen.
const partitionItem = "partitions-seen"

// partition identifies a partition or a file by a hash.
type partition uint64

const (
	noPartition partition = iota
	severalPartitions
)

func partitionOf(b *batch.Batch) partition {
	var hash uint64
	if o := b.Origin; o != nil {
		hash = xxhash.Sum64String(o.Topic) + uint64(o.Partition)
	}
	return max(partition(hash), severalPartitions+1)
}

func (p partition) with(other partition) partition {
	if p == noPartition || other == noPartition || p == other {
		return max(p, other)
	}
	return severalPartitions
}

// Plan checks the input. The output has the same columns.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 {
		return native.Plan{}, native.Refuse("", "a retraction check requires exactly one input, which must have a key")
	}
	if _, err := batch.NewKeyer(inputs[0].Schema, key); err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	return native.Plan{Config: c, Output: inputs[0].Schema, Key: [][]string{key}, State: []jobgraph.State{
		{Name: "counts", Kind: "value", Form: "framed", Codec: "bytes", Value: c.Digested},
	}}, nil
}

// Derive implements native.Deriver.
func (Config) Derive(o *native.Operator, out *native.Stream) {
	out.Times, out.ComputedTime = o.Input(0).Times, o.Input(0).ComputedTime
}

// Operator checks the rows of one task.
type Operator struct {
	operator.Stateless
	ctx   *operator.Context
	keyer *batch.Keyer
	seen  partition // of all rows so far

	slots []state.Slot
	kept  []int32
	value []byte
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the operator to its input.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	o.ctx, o.Output = ctx, ctx.Output
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("a retraction check requires one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	for _, item := range ctx.Restored { // of all tasks, because keys can have moved
		if item.Kind != partitionItem {
			continue
		}
		if len(item.Data) != 1 || len(item.Data[0]) != 8 {
			return fmt.Errorf("restore the partitions of a changelog: %w", state.ErrDamaged)
		}
		o.seen = o.seen.with(partition(binary.LittleEndian.Uint64(item.Data[0])))
	}
	o.keyer, err = batch.NewKeyer(ctx.Inputs[0], ctx.Key[0])
	return err
}

// Process forwards the rows that change the table.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if err := o.keyer.Encode(b); err != nil {
		return err
	}
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.slots[:0])
	from := partitionOf(b)
	o.seen, o.kept = o.seen.with(from), o.kept[:0]
	for i, slot := range o.slots {
		if err := o.count(slot, b, b.Row(i), from); err != nil {
			return err
		}
	}
	out := b.Retain().View()
	if out.Hashes = nil; len(o.kept) < b.Len() {
		copy(out.Select(len(o.kept)), o.kept)
	}
	return o.Output.Emit(0, out)
}

// count applies a row to its counts, and adds it to o.kept if it changes the number of copies.
func (o *Operator) count(slot state.Slot, b *batch.Batch, row int, from partition) (err error) {
	stored, _ := o.ctx.State.Get(slot, counts)
	c, ok := decode(stored)
	if !ok {
		return fmt.Errorf("read the count of a row: %w", state.ErrDamaged)
	}
	switch retracts := batch.TakesBack(b.Kind(row)); {
	case retracts && c.copies > 0:
		c.copies, o.kept = c.copies-1, append(o.kept, int32(row))
	case retracts:
		c.unmatched, c.from = c.unmatched+1, from
		err = o.refuse(b, row, batch.Insert)
	case c.unmatched == 0 || o.seen != severalPartitions:
		c.copies, o.kept = c.copies+1, append(o.kept, int32(row))
	default:
		// After a retraction in its own partition, the row may be a new one. The error then remains, and stands for it.
		if c.unmatched--; c.from != from && o.ctx.RetractableErrors {
			err = o.refuse(b, row, batch.Delete)
		}
	}
	if err != nil {
		return err
	}
	if c.copies+c.unmatched == 0 {
		o.ctx.State.Clear(slot, counts)
		return nil
	}
	o.value = c.append(o.value[:0])
	return o.ctx.State.Put(slot, counts, o.value)
}

// refuse opens the error of a row if kind is batch.Insert, and closes it if kind is batch.Delete.
func (o *Operator) refuse(b *batch.Batch, row int, kind batch.Kind) error {
	v := b.Retain().View()
	defer v.Release()
	v.MakeKinds()[row] = kind
	return o.ctx.Refuse(Reason, v, row)
}

// Barrier snapshots the counts.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	seen := binary.LittleEndian.AppendUint64(nil, uint64(o.seen))
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: []snapshot.Item{{Kind: partitionItem, Key: partitionItem, Data: [][]byte{seen}}}}, nil
}

// rowCounts is a decoded value of the state counts.
type rowCounts struct {
	copies, unmatched uint64
	from              partition
}

func decode(value []byte) (c rowCounts, ok bool) {
	if len(value) == 0 {
		return c, true
	}
	copies, n := binary.Uvarint(value)
	if c.copies = copies; n <= 0 || n == len(value) {
		return c, n > 0
	}
	unmatched, m := binary.Uvarint(value[n:])
	if m <= 0 || len(value) != n+m+8 {
		return c, false
	}
	return rowCounts{copies, unmatched, partition(binary.LittleEndian.Uint64(value[n+m:]))}, true
}

func (c rowCounts) append(dst []byte) []byte {
	if dst = binary.AppendUvarint(dst, c.copies); c.unmatched == 0 {
		return dst
	}
	return binary.LittleEndian.AppendUint64(binary.AppendUvarint(dst, c.unmatched), uint64(c.from))
}
