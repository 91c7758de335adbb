package changelognormalize

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// The state must not change while its keys are listed, so the operator alternates between listing and deleting.
const (
	maxListedBytes = 32 << 20
	keyOverhead    = 12 // the offset and the hash
	deleteRows     = 1024
)

// processWithTableKinds splits a batch at the rows that apply to the whole table.
func (o *Operator) processWithTableKinds(b *batch.Batch) error {
	defer b.Release()
	var rows []int32
	flush := func() error {
		if len(rows) == 0 {
			return nil
		}
		part := b.Retain().View()
		copy(part.Select(len(rows)), rows)
		rows = rows[:0]
		return o.process(part)
	}
	for i := range b.Len() {
		row := b.Row(i)
		if !frame.IsTableKind(b.Kind(row)) {
			rows = append(rows, int32(row))
			continue
		}
		if err := flush(); err != nil {
			return err
		}
		if err := o.applyTableKind(b.Kind(row), b.Time(row)); err != nil {
			return err
		}
	}
	return flush()
}

func (o *Operator) applyTableKind(kind batch.Kind, time int64) error {
	switch kind {
	case frame.KindMark:
		o.marks = marks{active: true}
		return nil
	case frame.KindSweep:
		kept, err := o.marks.finish()
		if err != nil {
			return err
		}
		return o.deleteExcept(kept, time)
	}
	return o.deleteExcept(nil, time)
}

// deleteExcept deletes the task's rows, except for those whose key hash is in the sorted list kept.
func (o *Operator) deleteExcept(kept []uint64, time int64) error {
	for {
		keys, hashes, more := o.listKeys(kept)
		for from := 0; from < len(hashes); from += deleteRows {
			to := min(from+deleteRows, len(hashes))
			state.MakeRoom(o.ctx.State)
			o.slots = o.ctx.State.Resolve(state.Keys{Bytes: keys.Bytes, Offsets: keys.Offsets[from : to+1]}, hashes[from:to], o.slots[:0])
			for _, slot := range o.slots {
				if err := o.remove(slot, time); err != nil {
					return err
				}
			}
			if err := operator.Flush(o.ctx.Output, o.out); err != nil {
				return err
			}
		}
		if !more {
			return nil
		}
	}
}

// listKeys returns keys that have a row and are not kept, and reports whether there may be more.
func (o *Operator) listKeys(kept []uint64) (keys state.Keys, hashes []uint64, more bool) {
	keys.Offsets = append(keys.Offsets, 0)
	for slot := range o.ctx.State.Keys() {
		if _, exists := o.ctx.State.Get(slot, held); !exists {
			continue
		}
		key, hash := o.ctx.State.Key(slot)
		if _, found := slices.BinarySearch(kept, hash); found {
			continue
		}
		keys.Bytes = append(keys.Bytes, key...)
		keys.Offsets, hashes = append(keys.Offsets, int32(len(keys.Bytes))), append(hashes, hash)
		if len(keys.Bytes)+keyOverhead*len(hashes) >= maxListedBytes {
			return keys, hashes, true
		}
	}
	return keys, hashes, false
}
