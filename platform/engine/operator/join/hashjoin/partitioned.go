package hashjoin

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

// maxDepth is how often inputs are partitioned at most.
const maxDepth = 5

// joinBuffers joins and closes two complete buffers. If the smaller one does not fit in memory, it partitions both.
func (j *joiner) joinBuffers(buffers [sides]*spill.Buffer, depth int) error {
	for _, b := range buffers {
		defer b.Close()
		if err := b.Flush(); err != nil {
			return err
		}
	}
	build := right
	if tableBytes(buffers[left].Size()) < tableBytes(buffers[right].Size()) {
		build = left
	}
	t, err := j.buildAll(build, buffers)
	switch {
	case err != nil:
		return err
	case t != nil:
		defer j.free(t)
		if err := buffers[1-build].Drain(func(b *batch.Batch) error { return j.probe(t, b) }); err != nil {
			return err
		}
		return j.finish(t)
	case depth == maxDepth || buffers[build].Blocks() <= 1:
		return j.joinChunks(build, buffers[build], buffers[1-build].Range(0, buffers[1-build].Blocks()))
	}
	return j.joinPartitions(build, buffers, depth)
}

func (j *joiner) joinPartitions(build int, buffers [sides]*spill.Buffer, depth int) error {
	rows := buffers[build].Size().Rows
	var parts [sides]*spill.Partitions
	for side, source := range buffers {
		parts[side] = spill.NewPartitions(j.ctx, j.ctx.Inputs[side], j.keys[side], depth)
		defer parts[side].Close()
		if err := source.Drain(func(b *batch.Batch) error { return parts[side].Append(b.Columns, j.rows.Of(b)) }); err != nil {
			return err
		}
	}
	for i := range spill.Fanout {
		if err := parts[build].Buffers[i].Flush(); err != nil {
			return err
		}
		next := depth + 1
		if parts[build].Buffers[i].Size().Rows == rows {
			next = maxDepth // the rows have one key, so partitioning cannot split them
		}
		if err := j.joinBuffers([sides]*spill.Buffer{parts[left].Buffers[i], parts[right].Buffers[i]}, next); err != nil {
			return err
		}
	}
	return nil
}

// joinChunks builds a table from as many blocks as fit in memory at a time, and reads the probe side once per table.
func (j *joiner) joinChunks(build int, source *spill.Buffer, probe spill.Range) error {
	matched := make([][]bool, probe.Blocks) // across all tables
	if j.config.emitsAlone(1 - build) {
		if err := j.ctx.Memory.Reserve(int64(probe.Rows)); err != nil {
			return err
		}
		defer j.ctx.Memory.Release(int64(probe.Rows))
	}
	for from, last := 0, false; !last; {
		to, size, err := j.reserveChunk(source, from)
		if err != nil {
			return err
		}
		t, err := j.build(build, source, from, to, size)
		if err != nil {
			return err
		}
		from, last = to, to == source.Blocks()
		err = j.probeChunk(t, probe, matched, last)
		j.free(t)
		if err != nil {
			return err
		}
	}
	return nil
}

// reserveChunk reserves memory for a table of the blocks up to the returned one. The first block is required.
func (j *joiner) reserveChunk(source *spill.Buffer, from int) (to int, size spill.Size, err error) {
	for to = from; to < source.Blocks(); to++ {
		next := source.BlockSize(to)
		if to == from {
			if err := j.ctx.Memory.Reserve(tableBytes(next)); err != nil {
				return 0, size, err
			}
		} else if !j.extendChunk(size, next) {
			break
		}
		size.Rows += next.Rows
		size.Bytes += next.Bytes
	}
	return to, size, nil
}

// extendChunk reserves memory for another block. A small table can use required memory, because each table costs a scan
// of the probe side, and an aggregation of the join's output can hold all spillable memory.
func (j *joiner) extendChunk(size, next spill.Size) bool {
	total := tableBytes(size) + tableBytes(next)
	if total <= j.leafBytes() {
		return j.ctx.Memory.Reserve(tableBytes(next)) == nil
	}
	return total <= maxTableBytes && j.reserve(next)
}

func (j *joiner) probeChunk(t *table, probe spill.Range, matched [][]bool, last bool) error {
	for i := range matched {
		err := probe.Visit(i, func(b *batch.Batch) error {
			j.matched = slices.Grow(j.matched[:0], b.Len())[:b.Len()]
			clear(j.matched)
			copy(j.matched, matched[i])
			if err := j.match(t, b); err != nil {
				return err
			}
			if last {
				return j.emitProbeRows(1-t.side, b)
			}
			if j.config.emitsAlone(1 - t.side) {
				matched[i] = append(matched[i][:0], j.matched...)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return j.finish(t)
}
