package verify

import (
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/packed"
)

// maxShownBytes is the length at which a key or a row is truncated in a report.
const maxShownBytes = 512

// codec packs some columns of rows, so that equal values have equal bytes.
type codec struct {
	schema    *schema.Schema // of those columns, all nullable
	positions []int          // in the rows
	format    *packed.Format
	selected  []frame.Column
	buffer    []byte
	decoded   *frame.Builder
	encoder   *jsonformat.Encoder
}

func newCodec(rows *schema.Schema, columns []string) *codec {
	c := &codec{schema: &schema.Schema{}, selected: make([]frame.Column, len(columns))}
	var fields []schema.Field
	for _, name := range columns {
		field := rows.Fields[rows.Index(name)]
		field.Type = field.Type.Null()
		fields, c.positions = append(fields, field), append(c.positions, rows.Index(name))
	}
	if selected, err := schema.New(fields...); err == nil { // a schema requires a column
		c.schema = selected
	}
	c.format, c.decoded, c.encoder = packed.New(c.schema), frame.NewBuilder(c.schema), jsonformat.NewEncoder(c.schema).KeepNonFinite()
	return c
}

// pack returns bytes that are valid until the next call.
func (c *codec) pack(columns []frame.Column, row int) []byte {
	for i, at := range c.positions {
		c.selected[i] = columns[at]
	}
	c.buffer = c.format.Append(c.buffer[:0], c.selected, row)
	return c.buffer
}

// unpack appends a packed row to a batch.
func (c *codec) unpack(row []byte, to *batch.Builder) error {
	if err := c.format.Read(row, to.Rows, 0); err != nil {
		return err
	}
	to.EndRow(batch.NoTime)
	return nil
}

// unpackDelete appends the delete of a packed row to a batch.
func (c *codec) unpackDelete(row []byte, to *batch.Builder) error {
	if err := c.format.Read(row, to.Rows, 0); err != nil {
		return err
	}
	to.EndChange(batch.NoTime, batch.Delete)
	return nil
}

// values returns each value of a packed row as JSON.
func (c *codec) values(row string) ([]string, error) {
	c.decoded.Reset()
	if err := c.format.Read([]byte(row), c.decoded, 0); err != nil {
		return nil, err
	}
	columns := c.decoded.Columns()
	values := make([]string, len(columns))
	for i := range values {
		values[i] = string(c.encoder.AppendValue(nil, columns, i, 0))
	}
	return values, nil
}

// show returns the result of values as a JSON object for a report.
func (c *codec) show(values []string) string {
	members := make([]string, len(values))
	for i, value := range values {
		members[i] = string(jsonformat.AppendString(nil, []byte(c.schema.Fields[i].Name))) + ":" + value
	}
	text := "{" + strings.Join(members, ",") + "}"
	if len(text) > maxShownBytes {
		text = text[:maxShownBytes] + "…"
	}
	return strings.ToValidUTF8(text, "")
}
