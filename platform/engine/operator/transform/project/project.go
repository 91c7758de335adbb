// Package project is the native operator that chooses, renames, reorders and
// widens columns and keeps the rows that predicates are true for. Columns and
// rows are passed on as views wherever their bytes stay the same. It must not
// know who reads the result.
package project

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/batch"
)

// Operator projects and filters one input.
type Operator struct {
	operator.Stateless
	ctx     *operator.Context
	kinds   bool // the last column is the row's kind
	out     *schema.Schema
	from    []int
	where   []predicate
	columns []frame.Column
}

// New makes the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.Output = ctx, ctx.Output
	var c Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 {
		return fmt.Errorf("a project operator requires exactly one input, got %d", len(ctx.Inputs))
	}
	var err error
	if o.out, o.from, err = c.build(ctx.Inputs[0]); err != nil {
		return err
	}
	o.kinds = c.KindColumn != ""
	o.where, err = compile(c.Where, ctx.Inputs[0])
	return err
}

// Process passes on a view of the batch.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	v := b.View() // has the reference now
	if len(o.where) > 0 && b.Len() > 0 {
		sel := v.Select(b.Len())
		for i := range sel {
			sel[i] = int32(b.Row(i))
		}
		for i := range o.where {
			sel = o.where[i].filter(&b.Columns[o.where[i].column], sel)
		}
		v.Sel = sel
	}
	if v.Len() == 0 {
		v.Release()
		return nil
	}
	o.columns = o.columns[:0]
	for i, at := range o.from {
		o.columns = append(o.columns, cast(&o.out.Fields[i].Type, &b.Columns[at], v))
	}
	if o.kinds {
		o.columns = append(o.columns, calc.RowKinds(&o.out.Fields[len(o.from)].Type, b, v))
		v.Kinds = nil
	}
	v.Schema = o.out
	v.Hashes = nil // the columns that they were of may be gone
	v.SetColumns(o.columns, b.Physical())
	clear(o.columns)
	return o.ctx.Output.Emit(0, v)
}
