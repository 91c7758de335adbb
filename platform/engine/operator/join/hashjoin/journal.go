package hashjoin

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	keyGroups = 256
	// journalBlockBytes is the size at which the pending rows of a key group are written to state.
	journalBlockBytes = 16 << 10
	// maxEntryBytes is the size at which a block is split into several entries.
	maxEntryBytes = 256 << 10
)

// journal copies the buffered rows of one input to keyed state, from which checkpoints are taken. It is read only after
// a restart. Each key group has one state key, so the rows can be restored at any parallelism. That key holds a list
// of column blocks:
//
//	| number of the key group 1 | -> | 1 if the block continues in the next entry, else 0 | part of a block | ...
type journal struct {
	ctx     *operator.Context
	id      state.ID
	schema  *schema.Schema
	keyer   *batch.Keyer
	pending [keyGroups]*frame.Builder
	rows    [keyGroups][]int32
	block   []byte
	entry   []byte
}

func newJournal(ctx *operator.Context, side int) (*journal, error) {
	keyer, err := batch.NewKeyer(ctx.Inputs[side], ctx.Key[side])
	return &journal{ctx: ctx, id: state.ID(side), schema: ctx.Inputs[side], keyer: keyer}, err
}

func (j *journal) slot(group int) state.Slot {
	name := []byte{byte(group)}
	hash := uint64(group)<<56 | key.Hash(name)>>8
	return j.ctx.State.Resolve(state.Keys{Bytes: name, Offsets: []int32{0, 1}}, []uint64{hash}, nil)[0]
}

// append records a batch. It takes the caller's reference and returns one to the rows whose keys are valid.
func (j *journal) append(b *batch.Batch) (*batch.Batch, error) {
	b, err := j.keyer.EncodeFitting(b, j.ctx.Refuse)
	if err != nil {
		return nil, err
	}
	for i, hash := range j.keyer.Hashes {
		group := key.Group(hash)
		j.rows[group] = append(j.rows[group], int32(b.Row(i)))
	}
	for group := range j.rows {
		rows := j.rows[group]
		if len(rows) == 0 {
			continue
		}
		j.rows[group] = rows[:0]
		if j.pending[group] == nil {
			j.pending[group] = frame.NewBuilder(j.schema)
		}
		for i := range b.Columns {
			j.pending[group].Column(i).AppendRows(&b.Columns[i], rows)
		}
		if spill.Bytes(j.pending[group].Columns()) < journalBlockBytes {
			continue
		}
		if err := j.write(group); err != nil {
			b.Release()
			return nil, err
		}
	}
	return b, nil
}

// flush writes all pending rows to state.
func (j *journal) flush() error {
	for group := range j.pending {
		if p := j.pending[group]; p != nil && p.Rows() > 0 {
			if err := j.write(group); err != nil {
				return err
			}
		}
	}
	return nil
}

func (j *journal) write(group int) error {
	j.block = j.pending[group].AppendTo(j.block[:0])
	j.pending[group].Reset()
	slot := j.slot(group)
	for rest := j.block; len(rest) > 0; {
		n, continues := len(rest), byte(0)
		if n > maxEntryBytes {
			n, continues = maxEntryBytes, 1
		}
		j.entry, rest = append(append(j.entry[:0], continues), rest[:n]...), rest[n:]
		if err := j.ctx.State.AppendEntry(slot, j.id, j.entry); err != nil {
			return fmt.Errorf("cannot store the join rows: %w", err)
		}
	}
	return nil
}

// replay calls visit with the restored rows.
func (j *journal) replay(visit func(*batch.Batch) error) error {
	for group := j.ctx.FirstGroup; group <= j.ctx.LastGroup; group++ {
		j.block = j.block[:0]
		for _, entry := range j.ctx.State.Scan(j.slot(group), j.id, nil) {
			if len(entry) == 0 {
				return fmt.Errorf("cannot restore the join rows: %w", state.ErrDamaged)
			}
			if j.block = append(j.block, entry[1:]...); entry[0] == 1 {
				continue
			}
			columns, rows, err := frame.Decode(j.schema, j.block)
			if err != nil {
				return fmt.Errorf("cannot restore the join rows: %w", err)
			}
			b := batch.New(j.schema)
			b.SetColumns(columns, rows)
			err = visit(b)
			b.Release()
			if err != nil {
				return err
			}
			j.block = j.block[:0]
		}
		j.ctx.State.Advance(j.ctx.Clock()) // lets a disk backend evict the key group
	}
	return nil
}

// clear removes all rows. It does nothing on a nil journal.
func (j *journal) clear() {
	if j == nil {
		return
	}
	for group := j.ctx.FirstGroup; group <= j.ctx.LastGroup; group++ {
		j.pending[group] = nil
		j.ctx.State.Clear(j.slot(group), j.id)
	}
}
