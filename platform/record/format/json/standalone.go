package json

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// ValueDecoder decodes standalone JSON values, such as those in a database's JSON column. It is not
// safe for concurrent use.
type ValueDecoder struct {
	decoder Decoder
	node    node
}

// NewValueDecoder returns a decoder for values of a type.
func NewValueDecoder(t *schema.Type) *ValueDecoder {
	// A partially appended value cannot be rolled back here, so duplicate names are checked on the first pass.
	return &ValueDecoder{decoder: Decoder{anyText: true, careful: true, dates: scalar.Dates{ISOOnly: true}}, node: newNode(t, "")}
}

// Append decodes a value into a column. After an error, the caller must discard the row.
func (v *ValueDecoder) Append(to *frame.ColumnBuilder, text []byte) error {
	if v.node.col != to {
		v.node.bind(to)
	}
	d := &v.decoder
	d.src, d.pos = text, 0
	d.names, d.ends, d.spans = d.names[:0], d.ends[:0], d.spans[:0]
	if err := d.value(&v.node, 0); err != nil {
		return err
	}
	return d.end()
}

// ValueEncoder encodes standalone JSON values.
type ValueEncoder struct{ written written }

// NewValueEncoder returns an encoder for values of a type. It writes NaN and the infinities as strings, which a ValueDecoder reads.
func NewValueEncoder(t *schema.Type) *ValueEncoder {
	types := []written{prepareType(t)}
	eachType(types, func(w *written) { w.nonFinite = true })
	return &ValueEncoder{types[0]}
}

// Append writes the value of a row.
func (v *ValueEncoder) Append(dst []byte, c *frame.Column, row int) []byte {
	return appendValue(dst, &v.written, c, row)
}
