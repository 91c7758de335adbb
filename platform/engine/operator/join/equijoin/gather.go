package equijoin

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/join/pairs"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// pendingPairs holds the results of an append-only join as row numbers. A stored row is then unpacked once for all of
// its partners in a batch, and the output is copied column by column.
type pendingPairs struct {
	unpacked [sides]*frame.Builder // stored rows
	count    int                   // of unpacked rows
	size     int                   // their packed size

	rows  *pairs.Builder // for each pair, a row of the batch and an unpacked row
	bytes int            // the packed size of the pairs
}

// pairWithStored pairs the rows that packAll has accepted with the other side's rows of their key.
func (o *Operator) pairWithStored(input int, slot state.Slot, b *batch.Batch) error {
	a, p, other := &o.appended, &o.appended.pairs, 1-input
	return o.eachPage(slot, other, func(page [][]byte) error {
		if p.count >= batch.MaxRows || p.size >= pageBytes {
			if err := o.finishPairs(input, b); err != nil {
				return err
			}
		}
		first := p.count
		for _, stored := range page {
			if err := o.sides[other].format.Read(stored, p.unpacked[other], 0); err != nil {
				return fmt.Errorf("cannot read a join row: %w", err)
			}
			p.count, p.size = p.count+1, p.size+len(stored)
		}
		if size := len(a.chunk) + len(a.kept)*len(page[0]); len(page) == 1 && p.rows.Len()+len(a.kept) < batch.MaxRows && p.bytes+size < batch.MaxBytes {
			p.rows.AddAll(input, a.kept, int32(first))
			p.bytes += size
			return nil
		}
		rest := a.chunk
		for _, row := range a.kept {
			size := lengthBytes + int(binary.LittleEndian.Uint32(rest))
			rest = rest[size:]
			for j, stored := range page {
				p.rows.Add(input, row, int32(first+j))
				if p.bytes += size + len(stored); p.rows.Len() < batch.MaxRows && p.bytes < batch.MaxBytes {
					continue
				}
				if err := o.emitPairs(input, b); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// emitPairs emits the pending pairs.
func (o *Operator) emitPairs(input int, b *batch.Batch) error {
	var columns [sides][]frame.Column
	columns[input], columns[1-input] = b.Columns, o.appended.pairs.unpacked[1-input].Columns()
	return o.emitRows(columns)
}

// emitRows emits the pending pairs as rows of the given columns.
func (o *Operator) emitRows(inputs [sides][]frame.Column) error {
	p := &o.appended.pairs
	if p.rows.Len() == 0 {
		return nil
	}
	p.bytes = 0
	b, err := p.rows.Finish(inputs)
	if err != nil {
		return err
	}
	return o.emitMatching(b)
}

// finishPairs emits the pending pairs and releases the unpacked rows.
func (o *Operator) finishPairs(input int, b *batch.Batch) error {
	err := o.emitPairs(input, b)
	p := &o.appended.pairs
	p.unpacked[1-input].Reset()
	p.count, p.size = 0, 0
	return err
}
