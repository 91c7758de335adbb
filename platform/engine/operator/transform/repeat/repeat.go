// Package repeat is the native operator that emits each row as many times as one of its columns
// specifies. INTERSECT ALL and EXCEPT ALL use it.
package repeat

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// Kind identifies the operator in job graphs.
const Kind = "repeat"

// Config is the operator's configuration in a job graph.
type Config struct {
	Times string `json:"times" lineage:"column"` // the column with the repeat count; a count below 1 drops the row
}

// Plan validates a configuration against the input.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) > 0 {
		return native.Plan{}, native.Refuse("", "a repeat operator requires exactly one input and does not take a key")
	}
	if at := inputs[0].Schema.Index(c.Times); at < 0 || inputs[0].Schema.Fields[at].Type.Kind != schema.Int64 {
		return native.Plan{}, native.Refuse("", "integer column %s not found", c.Times)
	}
	return native.Plan{Config: c, Output: inputs[0].Schema}, nil
}

// Operator repeats rows.
type Operator struct {
	operator.Stateless
	ctx *operator.Context
	at  int
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open resolves the count column.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.Output = ctx, ctx.Output
	var c Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	o.at = ctx.Inputs[0].Index(c.Times)
	return nil
}

// maxRows is the maximum number of rows in an output batch.
const maxRows = 4096

// Process emits a selection that repeats each row.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	var sel []int32
	emit := func() error {
		if len(sel) == 0 {
			return nil
		}
		v := b.Retain().View()
		copy(v.Select(len(sel)), sel)
		sel = sel[:0]
		return o.ctx.Output.Emit(0, v)
	}
	for i := range b.Len() {
		row := b.Row(i)
		for range max(b.Columns[o.at].IntAt(row), 0) {
			if sel = append(sel, int32(row)); len(sel) == maxRows {
				if err := emit(); err != nil {
					return err
				}
			}
		}
	}
	return emit()
}
