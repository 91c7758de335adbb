// Package externalsort is the native operator that sorts bounded input. It sorts runs in memory and
// stores them in state, so with the disk backend the input can exceed memory.
package externalsort

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "sort"

// Config is the operator's configuration in a job graph.
type Config struct {
	Order []ordering.By `json:"order,omitempty"`
	// First and Last are the range of row numbers to emit, counted from 1. A Last of 0 means no upper bound.
	First int64 `json:"first,omitempty"`
	Last  int64 `json:"last,omitempty"`
	// Number is the name of the row number column, or empty for none.
	Number string `json:"number,omitempty" lineage:"result"`
	// LastWins sorts the most recent row first among ties.
	LastWins bool `json:"last_wins,omitempty"`
	Changes  bool `json:"changes,omitempty"` // the input contains retractions
}

// blocks is the state that stores sorted rows. All rows share one key, so the state is keyed by run and block number
// instead, which lets blocks be evicted from memory individually.
const blocks state.ID = 0

// maxRow is the maximum size of a row together with its sort key.
const maxRow = state.MaxValueBytes / 2

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) != 1 {
		return native.Plan{}, native.Refuse("", "a sort requires exactly one input and a constant partitioning key")
	}
	c.Changes, c.First = inputs[0].Changelog, max(c.First, 1)
	out, _, err := c.build(inputs[0].Schema)
	if err != nil {
		return native.Plan{}, err
	}
	order, _ := json.Marshal(c.Order) // plain data
	return native.Plan{Config: c, Output: out, Key: [][]string{key}, State: []jobgraph.State{
		{Name: "blocks", Kind: "value", Form: "framed", Codec: "sorted rows", Value: inputs[0].Schema.String() + " by " + string(order)},
	}}, nil
}

// Derive implements native.Deriver.
func (Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog = false
}

func (c *Config) build(in *schema.Schema) (*schema.Schema, *ordering.Order, error) {
	order, err := ordering.New(c.Order, in)
	if err != nil {
		return nil, nil, err
	}
	out, err := native.Numbered(in, c.Number)
	return out, order, err
}

// Operator sorts one input.
type Operator struct {
	operator.Stateless
	ctx    *operator.Context
	config Config
	order  *ordering.Order
	format *packed.Format
	out    *batch.Builder

	now  run    // rows that are not in state yet
	most int    // the maximum size of that run in bytes
	runs uint32 // the number of runs in state

	key   []byte // of a block, while its slot is resolved
	hash  [1]uint64
	slots []state.Slot
}

// New returns the operator.
func New() *Operator { return &Operator{most: runBytes} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.Output = ctx, ctx.Output
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 || len(ctx.Key) != 1 || ctx.State == nil {
		return fmt.Errorf("a sort requires one keyed input, got %d input(s) and %d key(s)", len(ctx.Inputs), len(ctx.Key))
	}
	out, order, err := o.config.build(ctx.Inputs[0])
	if err != nil {
		return err
	}
	o.order, o.format, o.out = order, packed.New(ctx.Inputs[0]), batch.NewBuilder(out)
	o.now.newestFirst = o.config.LastWins
	for slot := range ctx.State.Keys() { // the restored blocks
		key, _ := ctx.State.Key(slot)
		o.runs = max(o.runs, binary.BigEndian.Uint32(key)+1)
	}
	return nil
}

// Process buffers rows.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	for i := range b.Len() {
		row := b.Row(i)
		o.now.begin()
		o.now.bytes = o.order.Append(o.now.bytes, b.Columns, row)
		o.now.ordered()
		o.now.bytes = o.format.Append(o.now.bytes, b.Columns, row)
		if n := o.now.end(o.config.Changes, batch.TakesBack(b.Kind(row))); n > maxRow {
			o.now.drop()
			if err := o.ctx.Refuse(fmt.Sprintf("the row is %d bytes long including its sort key, but the limit for a sort is %d: select fewer columns", n, maxRow), b, row); err != nil {
				return err
			}
		}
	}
	if len(o.now.bytes) >= o.most {
		return o.keep()
	}
	return nil
}

// Watermark drops the watermark, because all rows are emitted at the end of the input and would be
// late.
func (o *Operator) Watermark(int, element.Watermark) error { return nil }

// Barrier snapshots the buffered rows.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	err := o.keep()
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, err
}

// EndOfInput emits the sorted rows.
func (o *Operator) EndOfInput(int) error {
	last := o.config.Last
	number := int64(0)
	err := o.merged(func(row []byte) (more bool, err error) {
		if number++; number < o.config.First {
			return true, nil
		}
		if err := o.format.Read(row, o.out.Rows, 0); err != nil {
			return false, fmt.Errorf("cannot read a sorted row: %w", err)
		}
		if o.config.Number != "" {
			o.out.Column(o.format.Len()).AppendInt64(number)
		}
		if o.out.EndRow(batch.NoTime); o.out.Full() {
			err = operator.Flush(o.ctx.Output, o.out)
		}
		return number != last, err
	})
	if err != nil {
		return err
	}
	var rest []state.Slot // rows beyond the selected range
	for slot := range o.ctx.State.Keys() {
		rest = append(rest, slot)
	}
	for _, slot := range rest {
		o.ctx.State.Clear(slot, blocks)
	}
	return operator.Flush(o.ctx.Output, o.out)
}
