package match

import (
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// rowReader decodes the rows of the current partition by their numbers. The rows of a cached partition stay in state until a
// measure reads them. If that fails, the reader fails the task as a state backend does.
type rowReader struct {
	backend state.Backend
	format  *packed.Format
	builder *batch.Builder
	memory  *eventtimebuffer.Reader
	time    int // the column

	slot      state.Slot
	partition *partition
	fresh     []eventtimebuffer.Entry // the rows after those in state
	// recent extends to the last row. older is the last range that was read before it.
	recent, older decodedRows
	reservedFrom  int // the first row for which memory is reserved
}

// decodedRows are consecutive rows.
type decodedRows struct {
	batch *batch.Batch // can be nil
	first int
}

func (d *decodedRows) contains(first, count int) bool {
	return d.batch != nil && first >= d.first && first+count <= d.first+d.batch.Physical()
}

func (d *decodedRows) set(b *batch.Batch, first int) {
	if d.batch != nil {
		d.batch.Release()
	}
	d.batch, d.first = b, first
}

// open decodes the new rows of a partition, and any of its last stored rows that have already been read.
func (r *rowReader) open(slot state.Slot, p *partition, stored, fresh []eventtimebuffer.Entry) {
	r.slot, r.partition, r.fresh, r.reservedFrom = slot, p, fresh, p.end()
	for _, list := range [][]eventtimebuffer.Entry{stored, fresh} {
		for i := range list {
			r.append(list[i].Row)
		}
	}
	if r.builder.Len() > 0 {
		r.recent.set(r.builder.Finish("", 0), p.end()-len(stored))
	}
}

func (r *rowReader) close() {
	r.recent.set(nil, 0)
	r.older.set(nil, 0)
	r.partition, r.fresh = nil, nil
	r.memory.Release()
}

func (r *rowReader) append(row []byte) {
	if err := r.format.Read(row, r.builder.Rows, 0); err != nil {
		panic(state.Failure{Err: fmt.Errorf("cannot read a MATCH_RECOGNIZE row: %w", err)})
	}
	r.builder.EndRow(batch.NoTime)
}

func (r *rowReader) decode(first, count int) *batch.Batch {
	p := r.partition
	for row := first; row < first+count; row++ {
		if row >= p.end() {
			r.append(r.fresh[row-p.end()].Row)
			continue
		}
		stored, _ := r.backend.GetEntry(r.slot, rows, p.keys[row-p.first])
		if count > 1 && row < r.reservedFrom {
			stored = r.memory.Copy(nil, stored).Row
		}
		r.append(stored)
	}
	if count > 1 {
		r.reservedFrom = min(r.reservedFrom, first)
	}
	return r.builder.Finish("", 0)
}

// decodeFrom decodes all rows from one on, for a caller that reads them repeatedly.
func (r *rowReader) decodeFrom(first int) {
	if !r.recent.contains(first, 1) {
		r.recent.set(r.decode(first, r.partition.end()+len(r.fresh)-first), first)
	}
}

// getRange returns a batch with consecutive rows and the position of the first. The batch is valid until the next call.
func (r *rowReader) getRange(first, count int) (*batch.Batch, int) {
	if r.recent.contains(first, count) {
		return r.recent.batch, first - r.recent.first
	}
	if !r.older.contains(first, count) {
		r.older.set(r.decode(first, count), first)
	}
	return r.older.batch, first - r.older.first
}

func (r *rowReader) get(row int) (*batch.Batch, int) { return r.getRange(row, 1) }

func (r *rowReader) timeAt(row int) int64 {
	b, at := r.get(row)
	return b.Columns[r.time].IntAt(at)
}
