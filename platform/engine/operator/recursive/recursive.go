package recursive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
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

	result  *result // nil for UNION ALL
	keyed   bool    // rows can be replaced, so they are emitted after the last iteration
	encoder frame.Encoder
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
	if o.keyed = c.Key != nil; o.keyed {
		r, err := newRanking(c.Key.Order, ctx.Inputs[0])
		if err != nil {
			return err
		}
		o.result = newResult(ctx, c.Key.Columns, r, 0)
	} else if c.Distinct {
		o.result = newResult(ctx, ctx.Inputs[0].Names(), &ranking{}, 0)
	}
	o.term, err = newTerm(ctx, &c, o.add)
	return err
}

// Process adds the rows of the non-recursive term, and buffers the other inputs.
func (o *Operator) Process(input int, b *batch.Batch) error {
	if input == 0 {
		return o.add(b)
	}
	defer b.Release()
	return o.inputs[input].Append(b.Columns, o.rows.Of(b))
}

// add takes the rows of either term. For UNION ALL, it emits them and buffers them for the next iteration.
func (o *Operator) add(b *batch.Batch) error {
	rows := o.rows.Of(b)
	if o.result != nil {
		defer b.Release()
		return o.result.add(b.Columns, rows)
	}
	if err := o.added.Append(b.Columns, rows); err != nil || len(rows) == 0 {
		b.Release()
		return err
	}
	return o.ctx.Output.Emit(0, b)
}

// addImproved buffers rows that are new in the result for the next iteration, and emits them if they are final.
func (o *Operator) addImproved(columns []frame.Column, rows []int32) error {
	if err := o.added.Append(columns, rows); err != nil || o.keyed {
		return err
	}
	return o.emit(columns, rows)
}

func (o *Operator) emit(columns []frame.Column, rows []int32) error {
	s := o.ctx.Inputs[0]
	b, memory := batch.New(s), batch.NewBuffer(o.encoder.Size(s, columns, rows, len(rows)))
	o.encoder.Put(memory.Bytes, s, columns, rows, len(rows))
	b.SetBlock(memory, len(rows))
	return o.ctx.Output.Emit(0, b)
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
		if o.result != nil {
			if err := o.result.takeImproved(o.addImproved); err != nil {
				return err
			}
		}
		o.inputs[0], o.added = o.added, o.inputs[0] // the term has emptied its input
		if err := o.inputs[0].Flush(); err != nil {
			return err
		}
		// The recursive term runs at least once, because an outer join can return rows for an empty table.
		if o.inputs[0].Size().Rows == 0 && iteration > 0 {
			return o.finish()
		}
		select {
		case <-o.ctx.Ending():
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

// finish emits the remaining rows, and frees all memory for the operators that follow.
func (o *Operator) finish() error {
	if err := o.term.close(); err != nil {
		return err
	}
	if o.keyed {
		if err := o.result.takeAll(o.emit); err != nil {
			return err
		}
	}
	return o.Close()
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
	o.result.close()
	for _, in := range o.inputs {
		in.Close()
	}
	if o.term == nil {
		return nil
	}
	return o.term.close()
}
