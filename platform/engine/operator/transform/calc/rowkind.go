package calc

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

const (
	kindTexts = "+I-U+U-D" // in the order of batch.Kind
	kindBytes = 2
)

// RowKinds returns a string column with the kind of each row of b. Its memory belongs to owner.
func RowKinds(t *schema.Type, b, owner *batch.Batch) frame.Column {
	n := b.Physical()
	buf := batch.NewBuffer((n+1)*4 + n*kindBytes)
	owner.Keep(buf)
	c := frame.Column{Type: t, Length: n, Values: buf.Bytes[:(n+1)*4], Bytes: buf.Bytes[(n+1)*4:]}
	for i, offsets := 0, c.Offsets(); i <= n; i++ {
		offsets[i] = int32(i * kindBytes)
	}
	for i := range n {
		k := int(b.Kind(i)) * kindBytes
		copy(c.Bytes[i*kindBytes:], kindTexts[k:k+kindBytes])
	}
	return c
}
