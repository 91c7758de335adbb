// Package rowbuffer buffers rows until there are enough for a file. Each batch is stored as
//
//	number of rows (4 bytes, little endian) | size (4 bytes) | block of columns
//
// Checkpoints use the same encoding, and the buffers of several writers can be concatenated.
package rowbuffer

import (
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

const head = 8

var errDamaged = errors.New("the buffered rows are corrupt")

// Append adds the rows of a batch.
func Append(dst []byte, b *batch.Batch) []byte {
	if b.Len() == 0 {
		return dst
	}
	var e frame.Encoder
	size := e.Size(b.Schema, b.Columns, b.Sel, b.Len())
	dst = binary.LittleEndian.AppendUint32(dst, uint32(b.Len()))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(size))
	return e.Append(dst, b.Schema, b.Columns, b.Sel, b.Len())
}

// Each passes every batch to use. A batch has no selection and is valid until use returns.
func Each(rows []byte, s *schema.Schema, use func(*batch.Batch) error) error {
	for len(rows) > 0 {
		if len(rows) < head || len(rows)-head < int(binary.LittleEndian.Uint32(rows[4:])) {
			return errDamaged
		}
		n, size := int(binary.LittleEndian.Uint32(rows)), int(binary.LittleEndian.Uint32(rows[4:]))
		b, buf := batch.New(s), batch.NewBuffer(size)
		copy(buf.Bytes, rows[head:])
		err := b.DecodeBlock(buf, n)
		if err == nil {
			err = use(b)
		}
		b.Release()
		if err != nil {
			return err
		}
		rows = rows[head+size:]
	}
	return nil
}
