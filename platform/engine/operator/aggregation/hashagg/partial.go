package hashagg

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// PartialKind identifies the partial aggregation in job graphs.
const PartialKind = "partial_aggregate"

const (
	// maxPartialBytes is the size at which a partial aggregation emits its groups.
	maxPartialBytes = 32 << 20
	// minReduction is the number of runs of adjacent rows per group below which a full table was not worth its cache misses.
	// The operator then combines rows only within a batch.
	minReduction = 2
)

// PartialConfig is the configuration of a partial aggregation.
type PartialConfig struct {
	Keys  []string       `json:"keys"`
	Calls []aggfunc.Call `json:"calls"`
	// Hidden is 1 if the key is one constant column.
	Hidden int `json:"hidden,omitempty"`
}

// PlanPartial validates a configuration against the input and infers the output: the key, then the accumulators.
func PlanPartial(c PartialConfig, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) > 0 || inputs[0].Changelog || !Mergeable(c.Calls) {
		return native.Plan{}, native.Refuse("", "a partial aggregation requires one append-only input and mergeable aggregate functions, and does not take a key")
	}
	in := inputs[0].Schema
	if _, err := aggfunc.New(c.Calls, in, false); err != nil {
		return native.Plan{}, err
	}
	if _, err := batch.NewKeyer(in, c.Keys); err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	var fields []schema.Field
	for _, k := range c.Keys {
		fields = append(fields, in.Fields[in.Index(k)])
	}
	out, err := schema.New(append(fields, accumulatorsField(in))...)
	if err != nil {
		return native.Plan{}, native.Refuse("", "invalid output columns: %v", err)
	}
	return native.Plan{Config: c, Output: out}, nil
}

// accumulatorsField returns a column for accumulators whose name the input does not use.
func accumulatorsField(in *schema.Schema) schema.Field {
	name := "accumulators"
	for in.Index(name) >= 0 {
		name += "_"
	}
	return schema.Field{Name: name, Type: schema.Of(schema.Binary)}
}

// Partial combines the rows of each group before the shuffle. It emits its groups before every barrier, so it has no
// state.
type Partial struct {
	operator.Stateless
	ctx          *operator.Context
	config       PartialConfig
	keyer        *batch.Keyer
	key          *hashkey.Key
	table        *hashkey.Table
	accumulators *accumulators
	out          *batch.Builder
	sequence     hashkey.Sequence

	runs     int // since the groups were last emitted
	charged  int
	perBatch bool // see minReduction
}

// NewPartial returns the operator.
func NewPartial() *Partial { return &Partial{} }

// Open binds the configuration to the input.
func (o *Partial) Open(ctx *operator.Context) (err error) {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 {
		return fmt.Errorf("a partial aggregation requires one input, got %d", len(ctx.Inputs))
	}
	in := ctx.Inputs[0]
	if o.keyer, err = batch.NewKeyer(in, o.config.Keys); err != nil {
		return err
	}
	if ctx.NarrowKeys {
		o.keyer.Narrow()
	}
	o.key, o.table = hashkey.New(in, o.config.Keys), hashkey.NewTable(in, o.config.Keys[o.config.Hidden:])
	o.out = batch.NewBuilder(ctx.Outputs[0])
	o.accumulators, err = newAccumulators(o.config.Calls, in)
	return err
}

// Process adds a batch to its groups.
func (o *Partial) Process(_ int, b *batch.Batch) (err error) {
	// The shuffle would reject an oversized key too, but only here is the original row available as a dead letter.
	if o.key.MayBeTooLong(b.Columns) {
		if b, err = o.keyer.EncodeFitting(b, o.ctx.Refuse); err != nil {
			return err
		}
	}
	defer b.Release()
	rows := o.sequence.Of(b)
	groups := o.table.Lookup(b.Columns, rows, true)
	o.accumulators.grow(o.table.Len())
	if err := o.accumulators.add(b.Columns, rows, groups); err != nil {
		return err
	}
	o.runs += countRuns(groups)
	size := o.table.Size() + o.accumulators.size()
	o.ctx.Memory.Charge(int64(size - o.charged))
	o.charged = size
	switch {
	case o.perBatch:
		return o.emit()
	case size < maxPartialBytes && !o.ctx.Memory.ShouldSpill():
		return nil
	}
	o.perBatch = o.runs < minReduction*o.table.Len()
	return o.emitAndFree()
}

func countRuns(groups []int32) (n int) {
	previous := int32(hashkey.Absent)
	for _, group := range groups {
		if group != previous {
			n++
		}
		previous = group
	}
	return n
}

func (o *Partial) emit() error {
	keys, n := o.table.Keys(), o.table.Len()
	partial := o.out.Column(len(o.config.Keys))
	for from := 0; from < n; from += maxOutputRows {
		to := min(from+maxOutputRows, n)
		if o.config.Hidden > 0 {
			o.out.Column(0).AppendBool(true)
		}
		for i := range keys {
			o.out.Column(i).AppendRange(&keys[i], from, to)
		}
		for group := from; group < to; group++ {
			partial.AppendBytes(o.accumulators.of(group))
			o.out.EndRow(batch.NoTime)
		}
		if err := operator.Flush(o.ctx.Output, o.out); err != nil {
			return err
		}
	}
	o.table.Reset()
	o.accumulators.bytes, o.runs = o.accumulators.bytes[:0], 0
	return nil
}

func (o *Partial) emitAndFree() (err error) {
	if err := o.emit(); err != nil {
		return err
	}
	o.ctx.Memory.Release(int64(o.charged))
	o.table, o.charged = hashkey.NewTable(o.ctx.Inputs[0], o.config.Keys[o.config.Hidden:]), 0
	o.accumulators, err = newAccumulators(o.config.Calls, o.ctx.Inputs[0])
	return err
}

// Watermark drops the watermark, because the groups would be late.
func (o *Partial) Watermark(int, element.Watermark) error { return nil }

// Barrier emits the groups.
func (o *Partial) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{}, o.emit()
}

// EndOfInput emits the groups.
func (o *Partial) EndOfInput(int) error { return o.emitAndFree() }
