package view

import (
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// IndexKind identifies the index operator in job graphs.
const IndexKind = "view_index"

// IndexState is the name of the state that contains the entries of an index.
const IndexState = "entries"

// IndexWrites is the schema of the stream from a view to an index. An empty value deletes the entry.
var IndexWrites = schema.MustParse("bucket:int64,position:binary,value:binary")

// The columns of IndexWrites.
const (
	bucketColumn = iota
	positionColumn
	valueColumn
)

// indexTTLMarginMs keeps an entry for longer than its row, even if the clocks of their workers differ.
const indexTTLMarginMs = 60_000

// IndexConfig is the index operator's configuration in a job graph.
type IndexConfig struct {
	Name string `json:"name"`
	// TTLMs is the TTL of the view.
	TTLMs int64 `json:"ttl_ms,omitempty" lineage:"tuning"`
}

// PlanIndex validates the input, which must be an index output of a view.
func PlanIndex(c IndexConfig, inputs []native.Input, _ []string) (native.Plan, error) {
	if len(inputs) != 1 || inputs[0].Schema.String() != IndexWrites.String() {
		return native.Plan{}, native.Refuse("", "an index requires a view as its only input")
	}
	entries := jobgraph.State{Name: IndexState, Kind: "map", Form: "hosted", Codec: "sql index entries"}
	if c.TTLMs > 0 {
		entries.TTLMs, entries.TTLOn = c.TTLMs+indexTTLMarginMs, "write"
	}
	return native.Plan{Config: c, Output: IndexWrites, Key: [][]string{{IndexWrites.Fields[bucketColumn].Name}}, State: []jobgraph.State{entries}}, nil
}

// Derive implements native.Deriver.
func (IndexConfig) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog = false // an index emits no rows
}

// IndexOperator stores the entries of an index. All writes to an entry come from one task of the view, so they are in order.
type IndexOperator struct {
	operator.Stateless
	ctx   *operator.Context
	keyer *batch.Keyer
	slots []state.Slot
}

// NewIndex returns the operator.
func NewIndex() *IndexOperator { return &IndexOperator{} }

// Open binds the operator to its input.
func (o *IndexOperator) Open(ctx *operator.Context) (err error) {
	o.ctx, o.Output = ctx, ctx.Output
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("an index requires exactly one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	o.keyer, err = batch.NewKeyer(ctx.Inputs[0], ctx.Key[0])
	return err
}

// Process applies writes.
func (o *IndexOperator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if err := o.keyer.Encode(b); err != nil {
		return err
	}
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.slots[:0])
	for i, slot := range o.slots {
		position, value := b.Columns[positionColumn].BytesAt(b.Row(i)), b.Columns[valueColumn].BytesAt(b.Row(i))
		if len(value) == 0 {
			o.ctx.State.DeleteEntry(slot, held, position)
		} else if err := o.ctx.State.PutEntry(slot, held, position, value); err != nil {
			return fmt.Errorf("cannot index a row whose key and indexed values have %d bytes: %w", len(position), err)
		}
	}
	return nil
}

// Barrier snapshots the entries.
func (o *IndexOperator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}
