// Package difference is the native operator that compares two results, and emits the changes that turn one into the
// other. It has two phases, in successive job graphs.
//
// While it collects, input 0 is the current result and input 1 the previous one, and nothing is emitted. Both are folded
// to their net rows in keyed state. Afterward the same operator precedes a sink. It emits the difference once, and
// then forwards its input. Its state is cleared in the checkpoint whose transaction contains the difference, so that is
// published exactly once. A difference that is too large for one transaction is spread over several checkpoints, and
// that of a key always precedes the key's new rows.
package difference

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "difference"

// ItemPending is the kind of the item that marks a checkpoint in which the difference has not been emitted yet.
const ItemPending = "difference-pending"

// Config is the operator's configuration in a job graph.
type Config struct {
	// Upsert is set if a row replaces the one with its key. Otherwise the results are multisets.
	Upsert bool `json:"upsert,omitempty"`
	// Rewrite emits all rows of an upsert result, including those that the previous query produced too.
	Rewrite bool `json:"rewrite,omitempty"`
	Collect bool `json:"collect,omitempty"`
}

// The states. An upsert result has the row of each key in the state with the number of its input. If the previous query
// has inserted different rows with one key, the key is marked as ambiguous, because the sink may contain any of them. A
// multiset has an entry per distinct row:
//
//	| SHA-256 of the row | -> | occurrences in the new result minus those in the previous one, a varint | the row |
const (
	current   state.ID = 0
	previous  state.ID = 1
	ambiguous state.ID = 2
	counts    state.ID = 0
)

// maxBatchRows is the maximum number of rows in an emitted batch.
const maxBatchRows = 4096

// maxEpochBytes is the size of the packed rows after which the rest of the difference waits for the next checkpoint. It
// is well below the limit of a sink's transaction, because encoded rows are larger.
var maxEpochBytes = 64 << 20

var errEpochFull = errors.New("the transaction has reached its size limit")

// States describes the operator's keyed state.
func (c Config) States() []jobgraph.State {
	if c.Upsert {
		return []jobgraph.State{
			{Name: "current", Kind: "value", Form: "framed", Codec: "bytes"},
			{Name: "previous", Kind: "value", Form: "framed", Codec: "bytes"},
			{Name: "ambiguous", Kind: "value", Form: "framed", Codec: "bytes"},
		}
	}
	return []jobgraph.State{{Name: "counts", Kind: "map", Form: "hosted", Codec: "bytes"}}
}

// Operator computes the difference for the keys of one task.
type Operator struct {
	ctx        *operator.Context
	config     Config
	keyers     []*batch.Keyer
	format     *packed.Format
	out        *batch.Builder
	emitted    bool // the whole difference
	epochBytes int

	slots      []state.Slot
	row, value []byte
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the operator to its inputs, which differ at most in whether columns are nullable.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) == 0 || len(ctx.Key) != len(ctx.Inputs) || ctx.State == nil {
		return fmt.Errorf("a difference operator requires keyed inputs, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	for i, in := range ctx.Inputs {
		keyer, err := batch.NewKeyer(in, ctx.Key[i])
		if err != nil {
			return err
		}
		o.keyers = append(o.keyers, keyer)
	}
	o.format, o.out = packed.New(ctx.Inputs[0]), batch.NewBuilder(ctx.Inputs[0])
	return nil
}

// Process collects a batch, or forwards it after the difference.
func (o *Operator) Process(input int, b *batch.Batch) error {
	if !o.config.Collect {
		if err := o.emitBefore(b); err != nil {
			b.Release()
			return err
		}
		return o.ctx.Output.Emit(0, b)
	}
	defer b.Release()
	if err := o.resolve(input, b); err != nil {
		return err
	}
	for i, slot := range o.slots {
		row := b.Row(i)
		o.row = o.format.Append(o.row[:0], b.Columns, row)
		if err := o.collect(slot, state.ID(input), b.Kind(row)); err != nil {
			return fmt.Errorf("cannot store a result row: %w", err)
		}
	}
	return nil
}

// collect applies the packed row to one of the two results.
func (o *Operator) collect(slot state.Slot, result state.ID, kind batch.Kind) error {
	s, retraction := o.ctx.State, batch.TakesBack(kind)
	switch limit := largerow.MaxBytes(o.ctx.NarrowKeys); {
	case o.config.Upsert && retraction:
		rows := o.rowsOf(result)
		was, _ := rows.Get(slot)
		rows.Clear(slot, len(was))
		return nil
	case len(o.row) > limit:
		return fmt.Errorf("the row is %d bytes long: %w of %d bytes", len(o.row), state.ErrTooLarge, limit)
	case o.config.Upsert:
		rows := o.rowsOf(result)
		was, exists := rows.Get(slot)
		if exists && result == previous && kind == batch.Insert && !bytes.Equal(was, o.row) {
			if err := s.Put(slot, ambiguous, []byte{1}); err != nil {
				return err
			}
		}
		return rows.Put(slot, o.row, len(was))
	}
	digest := sha256.Sum256(o.row)
	key, split := digest[:], !o.ctx.NarrowKeys && len(o.row) > state.MaxValueBytes-binary.MaxVarintLen64
	if split {
		key = append(key, countSuffix)
	}
	stored, _ := s.GetEntry(slot, counts, key)
	count, _ := binary.Varint(stored)
	if retraction == (result == previous) {
		count++
	} else {
		count--
	}
	if split {
		return o.putSplit(slot, digest[:], count)
	}
	if count == 0 {
		s.DeleteEntry(slot, counts, digest[:])
		return nil
	}
	o.value = append(binary.AppendVarint(o.value[:0], count), o.row...)
	return s.PutEntry(slot, counts, digest[:], o.value)
}

func (o *Operator) resolve(input int, b *batch.Batch) error {
	keyer := o.keyers[input]
	if err := keyer.Encode(b); err != nil {
		return err
	}
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: keyer.Keys.Bytes, Offsets: keyer.Keys.Offsets}, keyer.Hashes, o.slots[:0])
	return nil
}

// emitBefore emits at least the difference of the keys in a batch.
func (o *Operator) emitBefore(b *batch.Batch) error {
	if err := o.emit(); err != nil || o.emitted {
		return err
	}
	if err := o.resolve(0, b); err != nil {
		return err
	}
	for _, slot := range o.slots {
		if err := o.emitKey(slot); err != nil {
			return err
		}
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// emit emits and clears as much of what was collected as fits into the current transaction.
func (o *Operator) emit() error {
	if o.config.Collect || o.emitted || o.epochBytes >= maxEpochBytes {
		return nil
	}
	err := state.Each(o.ctx.State, o.ctx.Clock, func(slot state.Slot) error {
		if o.epochBytes >= maxEpochBytes {
			return errEpochFull
		}
		return o.emitKey(slot)
	})
	if o.emitted = err == nil; err != nil && !errors.Is(err, errEpochFull) {
		return err
	}
	o.ctx.Meter.Ripe.Add(1) // even an empty difference has to reach a checkpoint
	if err := operator.Flush(o.ctx.Output, o.out); err != nil {
		return err
	}
	return failpoint.Hit(failpoint.DifferenceEmitted)
}

func (o *Operator) emitKey(slot state.Slot) error {
	if o.config.Upsert {
		return o.emitUpsert(slot)
	}
	return o.emitCounts(slot)
}

func (o *Operator) emitUpsert(slot state.Slot) (err error) {
	s := o.ctx.State
	currentRows, previousRows := o.rowsOf(current), o.rowsOf(previous)
	is, exists := currentRows.Get(slot)
	was, existed := previousRows.Get(slot)
	_, unknown := s.Get(slot, ambiguous)
	switch {
	case exists && !existed:
		err = o.append(is, batch.Insert)
	case exists && (o.config.Rewrite || unknown || !bytes.Equal(is, was)):
		err = o.append(is, batch.UpdateAfter)
	case !exists && existed:
		err = o.append(was, batch.Delete)
	}
	currentRows.Clear(slot, len(is))
	previousRows.Clear(slot, len(was))
	s.Clear(slot, ambiguous)
	return err
}

// emitCounts emits the deletes of a key before its inserts.
func (o *Operator) emitCounts(slot state.Slot) error {
	for _, pass := range []struct {
		sign int64
		kind batch.Kind
	}{{-1, batch.Delete}, {1, batch.Insert}} {
		for value := range o.countedRows(slot) {
			count, n := binary.Varint(value)
			if n <= 0 {
				return fmt.Errorf("cannot read a result row: %w", state.ErrDamaged)
			}
			for range count * pass.sign {
				if err := o.append(value[n:], pass.kind); err != nil {
					return err
				}
			}
		}
	}
	o.ctx.State.Clear(slot, counts)
	return nil
}

func (o *Operator) append(row []byte, kind batch.Kind) error {
	if err := o.format.Read(row, o.out.Rows, 0); err != nil {
		return fmt.Errorf("cannot read a result row: %w", err)
	}
	o.epochBytes += len(row)
	if o.out.EndChange(batch.NoTime, kind); o.out.Len() < maxBatchRows {
		return nil
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark forwards the watermark of the new query.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if input > 0 {
		return nil
	}
	return o.ctx.Output.Watermark(w)
}

// Timers emits the difference if no input has triggered that yet.
func (o *Operator) Timers(int64) error { return o.emit() }

// Barrier snapshots what has been collected.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	o.epochBytes = 0
	out := operator.Snapshot{Keyed: o.ctx.State.Freeze()}
	if !o.emitted {
		out.Items = []snapshot.Item{{Kind: ItemPending, Key: strconv.Itoa(o.ctx.Task), Data: [][]byte{{1}}}}
	}
	return out, nil
}

// EndOfInput emits the rest of the difference, because only one checkpoint follows.
func (o *Operator) EndOfInput(int) error {
	o.epochBytes = math.MinInt
	return o.emit()
}

// Close does nothing.
func (o *Operator) Close() error { return nil }
