package shadow

import (
	"encoding/base64"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// collector replaces a sink or a view.
type collector struct {
	operator.Stateless
	replay *replay
	rows   *rowEncoder // nil if the rows are not compared
}

// Open implements operator.Operator.
func (c *collector) Open(ctx *operator.Context) error {
	_, o, _ := c.replay.plan.Graph.Operator(ctx.Operator)
	if out := c.replay.outputs[outputName(o)]; out != nil {
		c.rows = newRowEncoder(out, ctx.Inputs[0])
	}
	return nil
}

// Process implements operator.Operator.
func (c *collector) Process(_ int, b *batch.Batch) error {
	if c.rows == nil || c.replay.inHistory && (!c.rows.output.whole || c.rows.output.stored) {
		b.Release()
		return nil
	}
	return c.rows.add(b)
}

// Watermark implements operator.Operator.
func (*collector) Watermark(int, element.Watermark) error { return nil }

// rowEncoder adds batches to an output.
type rowEncoder struct {
	output  *output
	encoder *jsonformat.Encoder
	columns []int // of the input, by column of the output
	inKey   []bool
}

func newRowEncoder(to *output, input *schema.Schema) *rowEncoder {
	c := &rowEncoder{output: to, encoder: jsonformat.NewEncoder(input).KeepNonFinite()}
	for _, name := range to.columns {
		c.columns, c.inKey = append(c.columns, input.Index(name)), append(c.inKey, slices.Contains(to.key, name))
	}
	return c
}

// add takes ownership of the batch.
func (c *rowEncoder) add(b *batch.Batch) error {
	defer b.Release()
	var key, row []byte
	for i := range b.Len() {
		key, row = key[:0], row[:0]
		count := int64(1)
		if batch.TakesBack(b.Kind(b.Row(i))) {
			count = -1
		}
		for n, column := range c.columns {
			start := len(row)
			if count > 0 || !c.output.upsert || c.inKey[n] {
				row = c.appendValue(row, b, column, b.Row(i))
			}
			if row = append(row, separator...); c.inKey[n] && c.output.upsert {
				key = append(key, row[start:]...)
			}
		}
		if format := c.output.format; format != nil {
			row = base64.StdEncoding.AppendEncode(row, format.Append(nil, b.Columns, b.Row(i)))
		}
		if err := c.output.add(key, row, count); err != nil {
			return err
		}
	}
	return nil
}

// appendValue appends a value as JSON. Bytes that are valid UTF-8 are written as a string, so that users can read them.
func (c *rowEncoder) appendValue(dst []byte, b *batch.Batch, column, row int) []byte {
	if v := &b.Columns[column]; v.Type.Kind == schema.Binary && !v.Null(row) && utf8.Valid(v.BytesAt(row)) {
		return jsonformat.AppendString(dst, v.BytesAt(row))
	}
	return c.encoder.AppendValue(dst, b.Columns, column, row)
}
