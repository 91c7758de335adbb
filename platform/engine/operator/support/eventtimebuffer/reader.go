package eventtimebuffer

import (
	"bytes"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// copiesPerRow counts a row's entry, and its values in a column builder that doubles as it grows.
	copiesPerRow = 3
	// entryBytes is the approximate memory of an entry and of what is computed for it, besides its key and row.
	entryBytes = 128
	// reserveStep is the granularity of reservations, so that the rows of a small key do not lock the account.
	reserveStep = 256 << 10
)

// Reader copies the rows of one key out of an operator's state, and reserves memory for them until Release. If the
// memory limit is exceeded, it fails the task as a state backend does.
type Reader struct {
	ctx            *operator.Context
	cursor         state.Cursor
	used, reserved int64
}

// NewReader returns a reader of an operator's state.
func NewReader(ctx *operator.Context) *Reader { return &Reader{ctx: ctx} }

// Copy returns an entry with copies of a key and a row.
func (r *Reader) Copy(key, row []byte) Entry {
	r.used += int64(len(key) + copiesPerRow*len(row) + entryBytes)
	if more := r.used - r.reserved; more >= reserveStep {
		if err := r.ctx.Memory.Reserve(more); err != nil {
			panic(state.Failure{Err: err})
		}
		r.reserved = r.used
	}
	return Entry{bytes.Clone(key), bytes.Clone(row)}
}

// Read returns the entries of a state up to a sort key, or all entries for nil.
func (r *Reader) Read(slot state.Slot, id state.ID, to []byte) []Entry {
	var out []Entry
	r.cursor.Begin(r.ctx.State, slot, id, nil)
	for k, v, ok := r.cursor.Next(); ok; k, v, ok = r.cursor.Next() {
		if to != nil && bytes.Compare(k[:min(len(to), len(k)-ordering.NumberBytes)], to) > 0 {
			break
		}
		out = append(out, r.Copy(k, v))
	}
	return out
}

// Release ends the reservation for the entries that have been returned.
func (r *Reader) Release() {
	if r.reserved > 0 {
		r.ctx.Memory.Release(r.reserved)
	}
	r.used, r.reserved = 0, 0
}
