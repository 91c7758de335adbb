package avro

import (
	"fmt"

	"github.com/klauspost/compress/zstd"
)

const (
	// maxBlockBytes limits a block, before and after compression, and the columns of one record, whose offsets have 32
	// bits. Below that size, the memory budget decides.
	maxBlockBytes = 1 << 30
	// maxUnreservedBytes limits a block that is read without a budget, and a zstd window.
	maxUnreservedBytes = 256 << 20
	// largeBlockBytes is the size above which memory is also reserved for the temporary buffers of decompression.
	largeBlockBytes = 64 << 20
	// largeRecordBytes is the encoded size above which memory is reserved for the columns of a record.
	largeRecordBytes = 16 << 20
	// bytesPerValue is the size of the widest fixed-size value in a column. Avro can encode it in one byte.
	bytesPerValue = 16
)

func (r *rows) blockLimit() int {
	if r.memory == nil {
		return maxUnreservedBytes
	}
	return maxBlockBytes
}

// reserveRecord reserves memory for the next record if it is large. A record becomes a dead letter if it exceeds the size
// of a batch, or would not fit next to its block even if nothing else used memory. Any other shortage can be temporary, so
// it fails the job, which reads the record again.
func (r *rows) reserveRecord() error {
	begin := r.pos
	if len(r.src)-begin <= largeRecordBytes {
		return nil
	}
	r.begin(r.src, begin)
	r.over(r.typ, 0)
	if r.failed != nil { // the caller reports the corruption
		return nil //nolint:nilerr // decoding reports it
	}
	size, values := int64(r.pos-begin), r.skipped
	if r.begin(r.src, begin); size <= largeRecordBytes {
		return nil
	}
	decoded := size + bytesPerValue*values
	if decoded > maxBlockBytes {
		r.fail(nil, fmt.Sprintf("the record can expand to %d MiB, but the limit is %d MiB", decoded>>20, maxBlockBytes>>20))
		return nil
	}
	if room := r.memory.Capacity() - r.blockBuffer.Reserved() - r.clearBuffer.Reserved() - r.windowBuffer.Reserved(); decoded > room {
		r.fail(nil, fmt.Sprintf("the record can expand to %d MiB, but the memory budget has room for at most %d MiB", decoded>>20, room>>20))
		return nil
	}
	if err := r.recordBuffer.Grow(r.memory, decoded); err != nil {
		return fmt.Errorf("row %d can expand to %d MiB: %w", r.place.Rows+1, decoded>>20, err)
	}
	return nil
}

// reserveWindow reserves a large zstd window, which the decoder allocates before it has produced any output.
func (r *rows) reserveWindow(block []byte) error {
	var header zstd.Header
	if header.Decode(block) != nil { // the decoder reports it
		return nil //nolint:nilerr // decoding reports it
	}
	if header.SingleSegment {
		header.WindowSize = header.FrameContentSize
	}
	if header.WindowSize <= largeBlockBytes {
		return nil
	}
	return r.windowBuffer.Grow(r.memory, int64(min(header.WindowSize, maxUnreservedBytes)))
}
