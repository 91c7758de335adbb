package hashjoin

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

// Prebuilt is a join that builds its hash table from a given input and keeps it, so that the other input can be read any
// number of times. It is for jobs without checkpoints. If the table does not fit in memory, the join keeps the input on disk.
type Prebuilt struct {
	Operator
	build  int
	stored *storedInput // set instead of the table
}

// CanPrebuild reports whether a join can keep the table of an input, which requires that it emits no rows of that input
// without a partner.
func CanPrebuild(config json.RawMessage, input int) bool {
	var c Config
	return json.Unmarshal(config, &c) == nil && !c.emitsAlone(input)
}

// NewPrebuilt returns a join that builds its table from the given input.
func NewPrebuilt(input int) *Prebuilt { return &Prebuilt{build: input} }

// Process joins a batch with the hash table, or buffers it until there is one.
func (o *Prebuilt) Process(input int, b *batch.Batch) error {
	defer b.Release()
	if o.table != nil {
		return o.joiner.probe(o.table, b)
	}
	return o.buffers[input].Append(b.Columns, o.rows.Of(b))
}

// EndOfInput builds the table when its input ends. Without a table, it joins the buffered rows whenever the other input ends.
func (o *Prebuilt) EndOfInput(input int) (err error) {
	source := o.buffers[input]
	if input != o.build {
		if o.stored == nil {
			return nil
		}
		return o.stored.join(&o.stored.root, source, 0)
	}
	if err := source.Flush(); err != nil {
		return err
	}
	if o.table, err = o.joiner.buildAll(input, o.buffers); err != nil {
		return err
	}
	if o.table == nil {
		o.stored = &storedInput{joiner: o.joiner, side: input, blocks: spill.NewBuffer(o.ctx, o.ctx.Inputs[input])}
		if err := o.stored.blocks.Spill(); err != nil {
			return err
		}
		return o.stored.store(&o.stored.root, source, 0, 0)
	}
	if size := o.table.reserved; o.ctx.Memory.ReserveSpillable(size) { // for the temporary copy
		o.joiner.cluster(o.table)
		o.ctx.Memory.Release(size)
	}
	return o.buffers[1-input].Drain(func(b *batch.Batch) error { return o.joiner.probe(o.table, b) })
}

// Close releases the table or the stored input.
func (o *Prebuilt) Close() error {
	if o.stored != nil {
		o.stored.blocks.Close()
	}
	return o.Operator.Close()
}
