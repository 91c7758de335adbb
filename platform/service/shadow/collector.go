package shadow

import (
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
	replay  *replay
	output  *output // nil if the rows are not compared
	encoder *jsonformat.Encoder
	columns []int // of the input, by column of the output
	inKey   []bool
}

// Open implements operator.Operator.
func (c *collector) Open(ctx *operator.Context) error {
	_, o, _ := c.replay.plan.Graph.Operator(ctx.Operator)
	if c.output = c.replay.outputs[outputName(o)]; c.output == nil {
		return nil
	}
	c.encoder = jsonformat.NewEncoder(ctx.Inputs[0]).KeepNonFinite()
	for _, name := range c.output.columns {
		c.columns, c.inKey = append(c.columns, ctx.Inputs[0].Index(name)), append(c.inKey, slices.Contains(c.output.key, name))
	}
	return nil
}

// Process implements operator.Operator.
func (c *collector) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if c.output == nil || c.replay.muted {
		return nil
	}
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
		if err := c.output.add(key, row, count); err != nil {
			return err
		}
	}
	return nil
}

// appendValue appends a value as JSON. Bytes that are valid UTF-8 are written as a string, so that users can read them.
func (c *collector) appendValue(dst []byte, b *batch.Batch, column, row int) []byte {
	if v := &b.Columns[column]; v.Type.Kind == schema.Binary && !v.Null(row) && utf8.Valid(v.BytesAt(row)) {
		return jsonformat.AppendString(dst, v.BytesAt(row))
	}
	return c.encoder.AppendValue(dst, b.Columns, column, row)
}

// Watermark implements operator.Operator.
func (*collector) Watermark(int, element.Watermark) error { return nil }
