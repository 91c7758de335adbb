package hashjoin

import (
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

// maxLeafBytes is the size above which a partition of a storedInput is split. It bounds the rows that are read for one
// key, and keeps the hash tables in the CPU cache.
const maxLeafBytes = 4 << 20

// leafBytes returns maxLeafBytes, or less for a small memory budget.
func (j *joiner) leafBytes() int64 { return min(maxLeafBytes, j.ctx.Memory.Capacity()/spill.Fanout) }

// storedInput is a join input that is partitioned to disk once and joined many times. Each join partitions the other
// input in the same way, builds hash tables from that input, and reads only the partitions that can contain partners.
type storedInput struct {
	*joiner
	side   int
	blocks *spill.Buffer // the rows of all leaves, so that there is only one file
	root   partition
}

// partition has either children or a range of blocks.
type partition struct {
	children *[spill.Fanout]partition
	from, to int
}

// store consumes the rows of a partition. parentRows detects a hot key, which partitioning cannot split.
func (s *storedInput) store(p *partition, source *spill.Buffer, depth, parentRows int) error {
	if err := source.Flush(); err != nil {
		return err
	}
	size := source.Size()
	if depth == maxDepth || size.Rows == parentRows || int64(size.Bytes) <= s.leafBytes() {
		p.from = s.blocks.Blocks()
		if err := source.Drain(func(b *batch.Batch) error { return s.blocks.Append(b.Columns, s.rows.Of(b)) }); err != nil {
			return err
		}
		err := s.blocks.Flush()
		p.to = s.blocks.Blocks()
		return err
	}
	p.children = new([spill.Fanout]partition)
	return s.split(s.side, source, depth, func(i int, part *spill.Buffer) error { return s.store(&p.children[i], part, depth+1, size.Rows) })
}

// join consumes the rows of the other input that belong to a partition.
func (s *storedInput) join(p *partition, other *spill.Buffer, depth int) error {
	if err := other.Flush(); err != nil || other.Blocks() == 0 {
		return err
	}
	if p.children != nil {
		return s.split(1-s.side, other, depth, func(i int, part *spill.Buffer) error { return s.join(&p.children[i], part, depth+1) })
	}
	defer other.Close()
	return s.joinChunks(1-s.side, other, s.blocks.Range(p.from, p.to))
}

// split consumes a buffer and visits its partitions.
func (s *storedInput) split(side int, source *spill.Buffer, depth int, visit func(int, *spill.Buffer) error) error {
	parts := spill.NewPartitions(s.ctx, s.ctx.Inputs[side], s.keys[side], depth)
	defer parts.Close()
	if err := source.Drain(func(b *batch.Batch) error { return parts.Append(b.Columns, s.rows.Of(b)) }); err != nil {
		return err
	}
	for i, part := range parts.Buffers {
		if err := visit(i, part); err != nil {
			return err
		}
	}
	return nil
}
