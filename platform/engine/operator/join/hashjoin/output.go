package hashjoin

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// output gathers rows of both sides into batches.
type output struct {
	pair    *schema.Schema
	halves  [sides]*schema.Schema // the columns of pair
	nulls   [sides]*frame.Builder // rows of NULL, for outer joins
	encoder frame.Encoder
	columns []frame.Column
}

func newOutput(pair *schema.Schema, leftColumns int) (o *output, err error) {
	o = &output{pair: pair, columns: make([]frame.Column, len(pair.Fields))}
	for side, fields := range [sides][]schema.Field{pair.Fields[:leftColumns], pair.Fields[leftColumns:]} {
		if o.halves[side], err = schema.New(fields...); err != nil {
			return nil, err
		}
		o.nulls[side] = frame.NewBuilder(o.halves[side])
	}
	return o, nil
}

// pairs returns the listed rows of the build side and of the probe side, next to each other.
func (o *output) pairs(build int, buildColumns, probeColumns []frame.Column, rows [sides][]int32) *batch.Batch {
	n := len(rows[build])
	b := o.begin(n)
	o.gather(b, build, buildColumns, rows[build])
	o.gather(b, 1-build, probeColumns, rows[1-build])
	return b
}

// padded returns the listed rows of one side, with NULL in the columns of the other.
func (o *output) padded(side int, columns []frame.Column, rows []int32) *batch.Batch {
	nulls := o.nulls[1-side]
	for range len(rows) - nulls.Rows() {
		for i := range nulls.Schema().Fields {
			nulls.Column(i).AppendNull()
		}
	}
	b := o.begin(len(rows))
	o.gather(b, side, columns, rows)
	o.gather(b, 1-side, nulls.Columns(), nil)
	return b
}

// leftRows returns the listed rows of the left side, for semi and anti joins.
func (o *output) leftRows(columns []frame.Column, rows []int32) *batch.Batch {
	b := batch.New(o.halves[left])
	b.SetColumns(o.columns[:len(columns)], len(rows))
	o.gather(b, left, columns, rows)
	return b
}

func (o *output) begin(rows int) *batch.Batch {
	b := batch.New(o.pair)
	b.SetColumns(o.columns, rows)
	return b
}

// gather fills the columns of one side with the listed rows, or with the first rows if the list is nil.
func (o *output) gather(b *batch.Batch, side int, columns []frame.Column, rows []int32) {
	s, into := o.halves[side], b.Columns[:len(columns)]
	if side == right {
		into = b.Columns[len(b.Columns)-len(columns):]
	}
	memory := batch.NewBuffer(o.encoder.Size(s, columns, rows, b.Physical()))
	b.Keep(memory)
	o.encoder.Put(memory.Bytes, s, columns, rows, b.Physical())
	if _, err := frame.DecodeInto(s, memory.Bytes, into); err != nil {
		panic(fmt.Sprintf("hashjoin: decode a block that was just encoded: %v", err))
	}
}

// emitAlone emits the listed rows of one side without partners, in batches of at most limit rows.
func (j *joiner) emitAlone(side int, columns []frame.Column, rows []int32, limit int) error {
	for part := range slices.Chunk(rows, limit) {
		var b *batch.Batch
		if j.config.emitsPairs() {
			b = j.output.padded(side, columns, part)
		} else {
			b = j.output.leftRows(columns, part)
		}
		if err := j.ctx.Output.Emit(0, b); err != nil {
			return err
		}
	}
	return nil
}
