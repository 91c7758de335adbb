package hashagg

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/record/batch"
)

// LocalKind identifies the first phase of a streaming aggregation in job graphs. Its configuration is a PartialConfig.
const LocalKind = "local_aggregate"

const (
	// minHotRows is the number of rows in a batch from which a key is combined. Merging accumulators costs about as much
	// as adding half that many rows.
	minHotRows = 32
	// minHotPercent is the share of a batch that hot keys must have to justify looking for them.
	minHotPercent = 20
	// skippedBatches is the number of batches that are forwarded unexamined after one without enough hot keys.
	skippedBatches = 64
)

// LocalOutput returns the output of a local aggregation: its input, then the accumulators.
func LocalOutput(in *schema.Schema) (*schema.Schema, error) {
	return schema.New(append(slices.Clone(in.Fields), accumulatorsField(in))...)
}

// Local combines the rows of each hot key within a batch, so that the key sends one row per batch to its task. That row
// is the first of its group, with the accumulators of all of them. Local forwards the other rows with empty
// accumulators. It holds nothing between batches, so it has no state and adds no latency.
type Local struct {
	operator.Stateless
	schema       *schema.Schema
	key          *hashkey.Key
	table        *hashkey.Table
	accumulators *accumulators
	out          *batch.Builder
	sequence     hashkey.Sequence

	sizes              []int32 // the rows of each key of the batch
	numbers            []int32 // the index of each key among the hot keys, or -1
	first              []int32 // the first row of each hot key
	hotRows, hotGroups []int32

	skip    int    // the remaining batches to forward
	offsets []byte // zeros, which describe empty values; shared by the emitted batches
}

// NewLocal returns the operator.
func NewLocal() *Local { return &Local{} }

// Open binds the configuration to the input.
func (o *Local) Open(ctx *operator.Context) (err error) {
	var c PartialConfig
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if len(ctx.Inputs) != 1 {
		return fmt.Errorf("a local aggregation requires exactly one input, got %d", len(ctx.Inputs))
	}
	in := ctx.Inputs[0]
	o.Output, o.schema, o.out = ctx.Output, ctx.Outputs[0], batch.NewBuilder(ctx.Outputs[0])
	o.key, o.table = hashkey.New(in, c.Keys), hashkey.NewTable(in, c.Keys[c.Hidden:])
	o.accumulators, err = newAccumulators(c.Calls, in)
	return err
}

// Process emits the hot keys of a batch, and then its other rows.
func (o *Local) Process(_ int, b *batch.Batch) error {
	if o.skip > 0 {
		o.skip--
		return o.Output.Emit(0, o.withoutAccumulators(b))
	}
	if b.Len() < minHotRows || o.key.MayBeTooLong(b.Columns) { // each row with an oversized key is its own dead letter
		return o.Output.Emit(0, o.withoutAccumulators(b))
	}
	defer o.table.Reset()
	rows := o.sequence.Of(b)
	groups := o.table.Lookup(b.Columns, rows, true)
	hot := o.numberHotKeys(groups)
	rest := o.withoutAccumulators(b)
	if 100*hot < minHotPercent*len(rows) {
		o.skip = skippedBatches
		return o.Output.Emit(0, rest)
	}
	cold := rest.Select(len(rows) - hot)[:0]
	o.hotRows, o.hotGroups = o.hotRows[:0], o.hotGroups[:0]
	for i, group := range groups {
		if number := o.numbers[group]; number >= 0 {
			o.hotRows, o.hotGroups = append(o.hotRows, rows[i]), append(o.hotGroups, number)
		} else {
			cold = append(cold, rows[i])
		}
	}
	if err := o.emitHotKeys(b); err != nil || len(cold) == 0 {
		rest.Release()
		return err
	}
	return o.Output.Emit(0, rest)
}

// numberHotKeys finds the hot keys of the batch in the table, and returns how many rows they have.
func (o *Local) numberHotKeys(groups []int32) (rows int) {
	o.sizes = append(o.sizes[:0], make([]int32, o.table.Len())...)
	for _, group := range groups {
		o.sizes[group]++
	}
	o.numbers, o.first = o.numbers[:0], o.first[:0]
	for group, row := range o.table.Added() {
		number := int32(-1)
		if o.sizes[group] >= minHotRows {
			number, o.first, rows = int32(len(o.first)), append(o.first, row), rows+int(o.sizes[group])
		}
		o.numbers = append(o.numbers, number)
	}
	return rows
}

func (o *Local) emitHotKeys(b *batch.Batch) error {
	o.accumulators.bytes = o.accumulators.bytes[:0]
	o.accumulators.grow(len(o.first))
	if err := o.accumulators.add(b.Columns, o.hotRows, o.hotGroups); err != nil {
		return err
	}
	for number, row := range o.first {
		for i := range b.Columns {
			o.out.Column(i).AppendFrom(&b.Columns[i], int(row))
		}
		o.out.Column(len(b.Columns)).AppendBytes(o.accumulators.of(number))
		o.out.EndRow(batch.NoTime)
	}
	return operator.Flush(o.Output, o.out)
}

// withoutAccumulators returns a view of a batch with empty accumulators. The view takes over the reference to b.
func (o *Local) withoutAccumulators(b *batch.Batch) *batch.Batch {
	const offsetBytes = 4
	size := offsetBytes * (b.Physical() + 1)
	if len(o.offsets) < size {
		o.offsets = make([]byte, 2*size)
	}
	v := b.View()
	v.Schema = o.schema
	v.Columns = append(v.Columns, frame.Column{Type: &o.schema.Fields[len(v.Columns)].Type, Length: b.Physical(), Values: o.offsets[:size]})
	return v
}
