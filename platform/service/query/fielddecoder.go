package query

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// fieldDecoder decodes some fields of a record of an undeclared topic, whatever its other fields contain.
type fieldDecoder struct {
	decoder *json.Decoder
	row     *batch.Builder
}

// newFieldDecoder returns a decoder for the named columns. A name can be repeated.
func newFieldDecoder(columns *schema.Schema, names []string) (*fieldDecoder, error) {
	read, err := columns.Project(slices.Compact(slices.Sorted(slices.Values(names)))...)
	if err != nil {
		return nil, err
	}
	decoder, err := json.NewDecoder(read, format.Options{AnyText: true, ExactNumbers: true, ExactDecimals: true})
	return &fieldDecoder{decoder: decoder, row: batch.NewBuilder(read)}, err
}

// decode returns a batch of one row, which the caller releases, or nil if a field does not fit its column.
func (d *fieldDecoder) decode(record []byte) *batch.Batch {
	if d.decoder.Decode(d.row, &format.Record{Value: record}) != nil {
		return nil
	}
	d.row.EndRow(0)
	return d.row.Finish("", 0)
}
