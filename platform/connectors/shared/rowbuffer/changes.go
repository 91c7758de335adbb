package rowbuffer

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
)

// EncodeChanges returns a batch as a stored frame (abi/README.md, section 6). Unlike Append, it keeps the schema, and
// the time and change kind of each row.
func EncodeChanges(e *frame.StoredEncoder, b *batch.Batch) ([]byte, error) {
	stored := frame.Stored{Schema: b.Schema, Rows: b.Physical(), Columns: b.Columns, Times: b.Times, Kinds: b.Kinds, Selection: b.Sel}
	encoded, err := e.Append(nil, &stored, frame.CodecS2)
	if cap(encoded) > len(encoded)+len(encoded)/4 { // the encoder allocates the uncompressed size, and sinks count only the length
		encoded = slices.Clone(encoded)
	}
	return encoded, err
}

// DecodeChanges returns the batch that EncodeChanges encoded.
func DecodeChanges(encoded []byte) (*batch.Batch, error) {
	stored, _, err := frame.DecodeStored(encoded, nil)
	if err != nil {
		return nil, err
	}
	b := batch.New(stored.Schema)
	b.SetColumns(stored.Columns, stored.Rows)
	if stored.Times != nil {
		copy(b.MakeTimes(), stored.Times)
	}
	if stored.Kinds != nil {
		copy(b.MakeKinds(), stored.Kinds)
	}
	return b, nil
}
