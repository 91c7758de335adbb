package sqlite

import (
	"github.com/ncruces/go-sqlite3"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// codec compares the values of a field with stored values, as a scan reads them. Equal values have the same canonical text.
type codec struct {
	*binder
	decoder         *decoder
	scratch         *frame.Builder
	stored, decoded []byte // the last value read, as stored and as canonical text
}

func newCodec(f *schema.Field) *codec {
	return &codec{binder: newBinder(&f.Type), decoder: newDecoder(&f.Type), stored: []byte{},
		scratch: frame.NewBuilder(&schema.Schema{Fields: []schema.Field{*f}})}
}

// text returns the canonical text of a value. It is valid until the next call of text or bind.
func (k *codec) text(c *frame.Column, row int) []byte {
	k.room = k.appendCanonical(k.room[:0], c, row)
	return k.room
}

// read returns the canonical text of a stored value, or false if the value is NULL or a scan rejects it.
func (k *codec) read(v sqlite3.Value) ([]byte, bool) {
	kind := v.Type()
	if kind == sqlite3.NULL {
		return nil, false
	}
	k.stored = appendStored(k.stored[:0], v, kind, isTimed(k.decoder.typ.Kind))
	k.scratch.Reset()
	if k.decoder.Append(k.scratch.Column(0), k.stored) != nil {
		return nil, false
	}
	k.decoded = k.appendCanonical(k.decoded[:0], k.scratch.View(0), 0)
	return k.decoded, true
}

func (k *codec) appendCanonical(dst []byte, c *frame.Column, row int) []byte {
	switch {
	case k.json != nil:
		return k.json.Append(dst, c, row)
	case isFloat(c.Type.Kind) && c.FloatAt(row) == 0: // of either sign
		return append(dst, '0')
	}
	return scalar.AppendText(dst, c, row)
}
