package ingress

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// rowEncoder converts rows to JSON records without keys.
type rowEncoder struct {
	encoder *jsonformat.Encoder
	records *batch.Builder
	text    []byte
}

func newRowEncoder(rows *schema.Schema) *rowEncoder {
	return &rowEncoder{encoder: jsonformat.NewEncoder(rows).KeepNonFinite(), records: batch.NewBuilder(schema.Raw())}
}

// encode returns the records of a batch. It takes ownership of b.
func (e *rowEncoder) encode(b *batch.Batch, now int64) *batch.Batch {
	defer b.Release()
	for i := range b.Len() {
		e.text = e.encoder.Append(e.text[:0], b.Columns, b.Row(i))
		e.records.Column(rawKey).AppendNull()
		e.records.Column(rawValue).AppendBytes(e.text)
		e.records.Column(rawTime).AppendInt64(now)
		e.records.Column(rawHeaders).AppendNull()
		e.records.EndRow(now)
	}
	return e.records.Finish("", 0)
}
