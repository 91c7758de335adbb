// Package hashjoin is the native operator that joins two bounded, append-only inputs. Its output is append-only.
//
// The operator buffers both inputs and never blocks either one, so a source that feeds both cannot deadlock. When one
// input has ended and the other has become at least as large, it builds a hash table from the smaller one and streams
// the rest of the larger one through it. If the table does not fit in memory, both inputs are partitioned to disk.
//
// In a job with checkpoints, buffered rows are also written to keyed state; see journal.
package hashjoin

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// itemEnded is the snapshot item that contains one byte per input, which is 1 if the input has ended.
const itemEnded = "ended"

// Operator joins two inputs.
type Operator struct {
	operator.Stateless
	ctx      *operator.Context
	config   Config
	joiner   *joiner
	buffers  [sides]*spill.Buffer
	journals [sides]*journal // nil without checkpoints
	rows     hashkey.Sequence

	ended       [sides]bool
	endedBefore [sides]bool // according to the restored checkpoint
	table       *table      // set while the larger input is streamed
	tooLarge    bool        // the smaller input did not fit in memory
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the inputs and restores the buffered rows.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != sides || len(ctx.Key) != sides || ctx.State == nil && !ctx.Ephemeral {
		return fmt.Errorf("a join requires two keyed inputs, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	if o.joiner, err = newJoiner(ctx, &o.config); err != nil {
		return err
	}
	for side := range sides {
		o.buffers[side] = spill.NewBuffer(ctx, ctx.Inputs[side])
		if ctx.Ephemeral {
			continue
		}
		o.endedBefore[side] = slices.ContainsFunc(ctx.Restored, func(i snapshot.Item) bool {
			return i.Kind == itemEnded && len(i.Data) == 1 && len(i.Data[0]) == sides && i.Data[0][side] == 1
		})
		if o.journals[side], err = newJournal(ctx, side); err != nil {
			return err
		}
		if err := o.journals[side].replay(func(b *batch.Batch) error { return o.buffers[side].Append(b.Columns, o.rows.Of(b)) }); err != nil {
			return err
		}
	}
	return nil
}

// Process joins a batch with the hash table, or buffers it until there is one.
func (o *Operator) Process(input int, b *batch.Batch) (err error) {
	if o.endedBefore[input] {
		b.Release()
		return &native.RowError{Permanent: true, Text: "an input of a batch join received new rows after it had ended; run the job again from the start"}
	}
	if o.table == nil && o.journals[input] != nil {
		if b, err = o.journals[input].append(b); err != nil {
			return err
		}
	}
	defer b.Release()
	if o.table != nil {
		return o.joiner.probe(o.table, b)
	}
	if err := o.buffers[input].Append(b.Columns, o.rows.Of(b)); err != nil {
		return err
	}
	return o.startStreaming(1 - input)
}

// startStreaming builds the hash table from an input, if that input has ended and is the smaller one.
func (o *Operator) startStreaming(build int) (err error) {
	probe := 1 - build
	switch {
	case !o.ended[build] || o.tooLarge || tableBytes(o.buffers[build].Size()) > tableBytes(o.buffers[probe].Size()):
		return nil
	case !o.ctx.Ephemeral && o.config.emitsAlone(build):
		return nil // checkpoints do not record which rows of the table have matched
	}
	if o.table, err = o.joiner.buildAll(build, o.buffers); err != nil {
		return err
	}
	if o.tooLarge = o.table == nil; o.tooLarge {
		return nil
	}
	o.journals[probe].clear()
	return o.buffers[probe].Drain(func(b *batch.Batch) error { return o.joiner.probe(o.table, b) })
}

// EndOfInput emits the remaining results once both inputs have ended.
func (o *Operator) EndOfInput(input int) error {
	o.ended[input] = true
	if err := o.buffers[input].Flush(); err != nil {
		return err
	}
	if !o.ended[1-input] {
		return o.startStreaming(input)
	}
	defer o.release()
	for _, j := range o.journals {
		j.clear()
	}
	if o.table != nil {
		return o.joiner.finish(o.table)
	}
	return o.joiner.joinBuffers(o.buffers, 0)
}

// Watermark drops the watermark, because buffered rows would be late.
func (o *Operator) Watermark(int, element.Watermark) error { return nil }

// Barrier snapshots the rows that later results depend on.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	if o.ctx.Ephemeral {
		return operator.Snapshot{}, operator.ErrEphemeral
	}
	ended := make([]byte, sides)
	for side, j := range o.journals {
		if err := j.flush(); err != nil {
			return operator.Snapshot{}, err
		}
		if o.ended[side] || o.endedBefore[side] {
			ended[side] = 1
		}
	}
	item := snapshot.Item{Kind: itemEnded, Key: strconv.Itoa(o.ctx.Task), Data: [][]byte{ended}}
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: []snapshot.Item{item}}, nil
}

// Close releases the buffered rows.
func (o *Operator) Close() error {
	o.release()
	return nil
}

func (o *Operator) release() {
	for _, b := range o.buffers {
		b.Close()
	}
	if o.table != nil {
		o.joiner.free(o.table)
		o.table = nil
	}
}
