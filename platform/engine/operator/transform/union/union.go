// Package union is the native operator that merges the rows of all its inputs.
package union

import (
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// Kind identifies the operator in job graphs.
const Kind = "union"

// Plan checks that the inputs have the same columns.
func Plan(_ struct{}, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) < 2 || len(key) > 0 {
		return native.Plan{}, native.Refuse("", "a union requires at least two inputs and must not have a key")
	}
	p := native.Plan{Config: struct{}{}, Output: inputs[0].Schema}
	for _, in := range inputs {
		if !in.Schema.Equal(p.Output) {
			return native.Plan{}, native.Refuse("", "the inputs of a union have different columns: %s and %s", p.Output, in.Schema)
		}
	}
	return p, nil
}

// Operator forwards its inputs.
type Operator struct {
	operator.Stateless
	merger *element.Merger
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open counts the inputs.
func (o *Operator) Open(ctx *operator.Context) error {
	if len(ctx.Inputs) == 0 {
		return fmt.Errorf("the union has no inputs")
	}
	o.Output, o.merger = ctx.Output, element.NewMerger(len(ctx.Inputs))
	return nil
}

// Process forwards the batch.
func (o *Operator) Process(_ int, b *batch.Batch) error { return o.Output.Emit(0, b) }

// Watermark forwards the minimum of all inputs.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if merged, changed := o.merger.Update(input, w); changed {
		return o.Output.Watermark(merged)
	}
	return nil
}
