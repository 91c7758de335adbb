// Package repeat is the native operator that emits each row as many times as one of its columns
// specifies. INTERSECT ALL and EXCEPT ALL use it.
package repeat

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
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

// An output batch ends when it reaches one of these limits.
const (
	maxRows          = 4096
	maxRepeatedBytes = 1 << 20
)

// Process repeats each row. It copies the rows if one is repeated, because a selection must not contain a row twice.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	var sel []int32
	var encoder frame.Encoder
	repeatedBytes := 0
	emit := func() error {
		if len(sel) == 0 {
			return nil
		}
		v := b.Retain().View()
		if copy(v.Select(len(sel)), sel); repeatedBytes > 0 {
			defer v.Release()
			v = v.Clone()
		}
		sel, repeatedBytes = sel[:0], 0
		return o.ctx.Output.Emit(0, v)
	}
	for i := range b.Len() {
		row := int32(b.Row(i))
		times, size := b.Columns[o.at].IntAt(int(row)), 0
		if times > 1 {
			size = encoder.Size(b.Schema, b.Columns, []int32{row}, 1)
		}
		for range times {
			if sel, repeatedBytes = append(sel, row), repeatedBytes+size; len(sel) == maxRows || repeatedBytes >= maxRepeatedBytes {
				if err := emit(); err != nil {
					return err
				}
			}
		}
	}
	return emit()
}
