package recursive

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

const (
	// maxSpillDepth limits how often a result is partitioned, and thereby its open files to about 4,096.
	maxSpillDepth = 3
	// maxResidentBytes keeps the string offsets and row numbers of a bestRows within 32 bits.
	maxResidentBytes = 3 << 30
)

// result holds the best row of each key: for USING KEY, and for UNION, whose key is the whole row.
//
// It starts in memory. Once it has spilled, it partitions the rows of an iteration by key, as candidates. At the end of
// the iteration, each partition that has candidates is loaded, merged with them and written back. A partition that does
// not fit in memory spills in the same way.
type result struct {
	ctx     *operator.Context
	key     []string
	ranking *ranking
	depth   int
	rows    hashkey.Sequence

	resident *bestRows // nil once the result has spilled
	charged  int64

	settled, candidates *spill.Partitions
	children            [spill.Fanout]*result // the partitions that have spilled, whose rows are not in settled
}

func newResult(ctx *operator.Context, key []string, r *ranking, depth int) *result {
	return &result{ctx: ctx, key: key, ranking: r, depth: depth, resident: newBestRows(ctx.Inputs[0], key, r)}
}

// add takes rows of the current iteration.
func (r *result) add(columns []frame.Column, rows []int32) error {
	if r.resident == nil {
		return r.candidates.Append(columns, rows)
	}
	r.resident.add(columns, rows)
	return r.account()
}

// load takes rows of earlier iterations, with distinct keys. It must be called before add.
func (r *result) load(columns []frame.Column, rows []int32) error {
	if r.resident == nil {
		return r.settled.Append(columns, rows)
	}
	r.resident.add(columns, rows)
	r.resident.settle()
	return r.account()
}

// account charges the resident rows, or spills them. Spilling is permanent, so a result that is small in relation to
// the budget stays in memory even while other data exceeds it.
func (r *result) account() error {
	size, memory := r.resident.size(), r.ctx.Memory
	if r.depth == maxSpillDepth {
		if err := memory.Reserve(size - r.charged); err != nil {
			return fmt.Errorf("cannot store the distinct rows of a recursive query: %w", err)
		}
		r.charged = size
		return nil
	}
	memory.Charge(size - r.charged)
	r.charged = size
	if capacity := memory.Capacity(); size > min(capacity/2, maxResidentBytes) || size > capacity/8 && memory.ShouldSpill() {
		return r.spill()
	}
	return nil
}

func (r *result) spill() error {
	defer r.release()
	s := r.ctx.Inputs[0]
	key := hashkey.New(s, r.key)
	r.settled, r.candidates = spill.NewPartitions(r.ctx, s, key, r.depth), spill.NewPartitions(r.ctx, s, key, r.depth)
	return errors.Join(r.resident.readSettled(r.settled.Append), r.resident.readImproved(r.candidates.Append))
}

// takeImproved ends an iteration, and passes on the rows that it added or replaced.
func (r *result) takeImproved(emit rowsFunc) error {
	if r.resident != nil {
		defer r.resident.settle()
		return r.resident.readImproved(emit)
	}
	var loaded *result // reused for all partitions that fit in memory
	defer func() { loaded.close() }()
	for i, candidates := range r.candidates.Buffers {
		if err := candidates.Flush(); err != nil {
			return err
		}
		if candidates.Blocks() == 0 {
			continue
		}
		if loaded == nil {
			loaded = newResult(r.ctx, r.key, r.ranking, r.depth+1)
		}
		if err := r.merge(i, cmp.Or(r.children[i], loaded), emit); err != nil {
			return err
		}
		if loaded.resident == nil {
			r.children[i], loaded = loaded, nil
		}
	}
	return nil
}

// merge moves a partition and its candidates to child. Unless child has spilled, it then moves the best rows back.
func (r *result) merge(i int, child *result, emit rowsFunc) error {
	settled := r.settled.Buffers[i]
	if err := r.drain(settled, child.load); err != nil {
		return err
	}
	if err := r.drain(r.candidates.Buffers[i], child.add); err != nil {
		return err
	}
	if err := child.takeImproved(emit); err != nil || child.resident == nil {
		return err
	}
	defer child.resident.reset()
	return child.resident.readSettled(settled.Append)
}

// drain empties a partition, which then continues to write its rows to disk.
func (r *result) drain(partition *spill.Buffer, emit rowsFunc) error {
	if err := partition.Drain(func(b *batch.Batch) error { return emit(b.Columns, r.rows.Of(b)) }); err != nil {
		return err
	}
	return partition.Spill()
}

// takeAll passes on all rows after the last iteration.
func (r *result) takeAll(emit rowsFunc) (err error) {
	if r.resident != nil {
		return r.resident.readSettled(emit)
	}
	for i, child := range r.children {
		if child != nil {
			err = child.takeAll(emit)
		} else {
			err = r.drain(r.settled.Buffers[i], emit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *result) release() {
	r.ctx.Memory.Release(r.charged)
	r.resident, r.charged = nil, 0
}

// close discards all rows. It can be called more than once, and on nil.
func (r *result) close() {
	if r == nil {
		return
	}
	r.release()
	r.settled.Close()
	r.candidates.Close()
	for _, child := range r.children {
		child.close()
	}
}
