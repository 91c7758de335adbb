package recursive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// Operator iterates to a fixed point. It runs in one task of a job without checkpoints.
type Operator struct {
	operator.Stateless
	ctx    *operator.Context
	term   *term
	inputs []*spill.Buffer // the first contains the rows that the current iteration reads
	added  *spill.Buffer   // the rows that the next iteration reads
	ended  int             // the number of inputs that have ended
	rows   hashkey.Sequence

	seen     *hashkey.Table // all rows of the result; nil for UNION ALL
	best     *bestRows      // the result; nil without USING KEY
	reserved int            // the memory that is reserved for seen or best
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the inputs.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	var c Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if !ctx.Ephemeral || ctx.Parallelism > 1 {
		return errors.New("a recursive query must run in a single task, and the job must not use checkpoints")
	}
	o.ctx, o.added = ctx, spill.NewBuffer(ctx, ctx.Inputs[0])
	for _, in := range ctx.Inputs {
		o.inputs = append(o.inputs, spill.NewBuffer(ctx, in))
	}
	if c.Distinct {
		o.seen = hashkey.NewTable(ctx.Inputs[0], ctx.Inputs[0].Names())
	}
	if c.Key != nil {
		if o.best, err = newBestRows(c.Key, ctx.Inputs[0]); err != nil {
			return err
		}
	}
	o.term, err = newTerm(ctx, &c, o.add)
	return err
}

// Process emits the rows of the non-recursive term, and buffers all inputs.
func (o *Operator) Process(input int, b *batch.Batch) error {
	if input == 0 {
		return o.add(b)
	}
	return o.buffer(o.inputs[input], b)
}

func (o *Operator) buffer(to *spill.Buffer, b *batch.Batch) error {
	defer b.Release()
	return to.Append(b.Columns, o.rows.Of(b))
}

// add emits the new rows of a batch, and buffers them for the next iteration. With USING KEY, it only stores them.
func (o *Operator) add(b *batch.Batch) error {
	rows := o.rows.Of(b)
	if o.best != nil {
		defer b.Release()
		o.best.add(b.Columns, rows)
		return o.reserve(o.best.size())
	}
	var err error
	if o.seen != nil {
		o.seen.Lookup(b.Columns, rows, true)
		rows, b = o.seen.Added(), b.View()
		copy(b.Select(len(rows)), rows)
		err = o.reserve(o.seen.Size())
	}
	if err := errors.Join(err, o.added.Append(b.Columns, rows)); err != nil || len(rows) == 0 {
		b.Release()
		return err
	}
	return o.ctx.Output.Emit(0, b)
}

func (o *Operator) reserve(size int) error {
	if size <= o.reserved {
		return nil
	}
	if err := o.ctx.Memory.Reserve(int64(size - o.reserved)); err != nil {
		return fmt.Errorf("cannot store the distinct rows of a recursive query: %w", err)
	}
	o.reserved = size
	return nil
}

// EndOfInput runs the iterations once all inputs have ended.
func (o *Operator) EndOfInput(input int) error {
	if err := o.inputs[input].Flush(); err != nil {
		return err
	}
	if o.ended++; o.ended < len(o.inputs) {
		return nil
	}
	for iteration := range MaxIterations {
		// The recursive term runs at least once, because an outer join can return rows for an empty table.
		if o.best != nil {
			if len(o.best.improved) == 0 && iteration > 0 {
				return o.best.read(o.rows.First(len(o.best.entries)), func(b *batch.Batch) error { return o.ctx.Output.Emit(0, b) })
			}
			if err := o.best.takeImproved(func(b *batch.Batch) error { return o.buffer(o.added, b) }); err != nil {
				return err
			}
		}
		o.inputs[0].Close()
		o.inputs[0], o.added = o.added, o.inputs[0]
		if err := o.inputs[0].Flush(); err != nil || o.inputs[0].Size().Rows == 0 && iteration > 0 {
			return err
		}
		select {
		case <-o.ctx.Ending:
			return context.Canceled
		default:
		}
		if err := o.term.run(o.inputs); err != nil {
			return err
		}
	}
	return &native.RowError{Permanent: true, Text: fmt.Sprintf(
		"a recursive query did not finish within %d iterations; add a condition that ends it, or use UNION instead of UNION ALL", MaxIterations)}
}

// Watermark drops the watermark, because the rows of later iterations would be late.
func (o *Operator) Watermark(int, element.Watermark) error { return nil }

// Barrier fails, because the operator's rows are not in keyed state.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{}, operator.ErrEphemeral
}

// Close releases the buffered rows and closes the steps.
func (o *Operator) Close() error {
	o.added.Close()
	for _, in := range o.inputs {
		in.Close()
	}
	if o.term == nil {
		return nil
	}
	return o.term.close()
}
