package difference

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/store/state"
)

// ImplicitStates store the rest of the large rows of upsert results. They follow the planned states.
var ImplicitStates = []state.Descriptor{{Name: "current-overflow", Form: state.Entries}, {Name: "previous-overflow", Form: state.Entries}}

const firstOverflow = ambiguous + 1

// countSuffix ends the key of the last entry of a multiset row that does not fit in one entry:
//
//	| SHA-256 of the row | index       | -> | a part of the row |
//	| SHA-256 of the row | countSuffix | -> | the count, a varint |
const countSuffix = 0xff

func (o *Operator) rowsOf(result state.ID) largerow.Store {
	return largerow.Store{Backend: o.ctx.State, Value: result, Overflow: firstOverflow + result}
}

// putSplit stores the packed row in several entries, or deletes them if the count is zero.
func (o *Operator) putSplit(slot state.Slot, digest []byte, count int64) error {
	values := append(slices.Collect(slices.Chunk(o.row, state.MaxValueBytes)), binary.AppendVarint(nil, count))
	for i, value := range values {
		key := append(slices.Clip(digest), byte(i))
		if i == len(values)-1 {
			key[len(digest)] = countSuffix
		}
		if count == 0 {
			o.ctx.State.DeleteEntry(slot, counts, key)
		} else if err := o.ctx.State.PutEntry(slot, counts, key, value); err != nil {
			return err
		}
	}
	return nil
}

// countedRows yields each distinct row of a key, preceded by its count.
func (o *Operator) countedRows(slot state.Slot) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var parts []byte
		for key, value := range o.ctx.State.Scan(slot, counts, nil) {
			if len(key) > sha256.Size && key[sha256.Size] != countSuffix {
				parts = append(parts, value...)
				continue
			}
			if parts != nil {
				value, parts = slices.Concat(value, parts), nil
			}
			if !yield(value) {
				return
			}
		}
	}
}
