package spill

import "github.com/weirstream/weir/platform/record/batch"

// Range is a read-only view of consecutive blocks of a Buffer.
type Range struct {
	Blocks, Rows int

	buffer *Buffer
	first  int
}

// Range returns the blocks with the indexes in [from, to).
func (b *Buffer) Range(from, to int) Range {
	r := Range{Blocks: to - from, buffer: b, first: from}
	for _, k := range b.blocks[from:to] {
		r.Rows += k.rows
	}
	return r
}

// Visit is Buffer.Visit with an index that is relative to the range.
func (r Range) Visit(i int, visit func(*batch.Batch) error) error {
	return r.buffer.Visit(r.first+i, visit)
}
