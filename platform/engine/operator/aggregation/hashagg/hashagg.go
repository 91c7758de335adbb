// Package hashagg contains the native operators that aggregate bounded, append-only input: a partial aggregation before
// the shuffle, and the final aggregation after it.
//
// In a job without checkpoints, the final aggregation keeps its groups in a columnar hash table. When the memory budget
// is exhausted, the table accepts no new groups. Their rows are partitioned to disk and aggregated afterward, one
// partition at a time. In a job with checkpoints, the groups are stored in keyed state by package groupagg.
package hashagg

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// Operator is the final aggregation. Open selects its implementation.
type Operator struct{ operator.Operator }

// New returns the operator.
func New() *Operator { return &Operator{groupagg.New()} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	if ctx.Ephemeral {
		o.Operator = &inMemory{}
	}
	return o.Operator.Open(ctx)
}

// inMemory is the final aggregation of a job without checkpoints.
type inMemory struct {
	operator.Stateless
	ctx       *operator.Context
	config    groupagg.Config
	arguments *schema.Schema // that the calls refer to
	keys      []string       // without hidden columns
	out       *batch.Builder
	rows      hashkey.Sequence
	groups    *groups
}

func (o *inMemory) Open(ctx *operator.Context) (err error) {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 {
		return fmt.Errorf("an aggregation requires one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	if o.arguments, err = o.config.Arguments(ctx.Inputs[0]); err != nil {
		return err
	}
	o.keys, o.out = ctx.Key[0][o.config.Hidden:], batch.NewBuilder(ctx.Outputs[0])
	o.groups, err = o.newGroups(0)
	return err
}

func (o *inMemory) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	return o.groups.add(b)
}

// Watermark drops the watermark, because the results would be late.
func (o *inMemory) Watermark(int, element.Watermark) error { return nil }

func (o *inMemory) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{}, operator.ErrEphemeral
}

func (o *inMemory) EndOfInput(int) error {
	if o.config.Always {
		o.groups.table.Lookup(nil, []int32{0}, true) // a global aggregate has a result even without rows
		o.groups.grow()
	}
	return o.groups.finish()
}

func (o *inMemory) Close() error {
	if o.groups != nil {
		o.groups.close()
	}
	return nil
}
