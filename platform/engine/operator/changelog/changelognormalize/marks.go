package changelognormalize

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// MarkState is the name of the state that marks the keys of a resync. It is empty at other times, so job graphs omit it.
const MarkState = "resync"

const (
	marked    state.ID = 1
	marksItem          = "resync-marks"
	markBytes          = 8
)

// marks are the values of MarkState that count between frame.KindMark and frame.KindSweep, in ascending order. Each
// KindMark chooses a new one, which invalidates an abandoned resync without a scan. After a restore, they include the
// values of all tasks, because keys can have moved.
type marks []uint64

func restoreMarks(items []snapshot.Item) (m marks, _ error) {
	for _, item := range items {
		if item.Kind != marksItem {
			continue
		}
		for value := range slices.Chunk(slices.Concat(item.Data...), markBytes) {
			if len(value) != markBytes {
				return nil, fmt.Errorf("restore the progress of a resync: %w", state.ErrDamaged)
			}
			m = append(m, binary.BigEndian.Uint64(value))
		}
	}
	slices.Sort(m)
	return slices.Compact(m), nil
}

func (m marks) items() []snapshot.Item {
	if m == nil {
		return nil
	}
	var data []byte
	for _, value := range m {
		data = binary.BigEndian.AppendUint64(data, value)
	}
	return []snapshot.Item{{Kind: marksItem, Key: marksItem, Data: [][]byte{data}}}
}

// next returns the marks of a new resync.
func (m marks) next(clock int64) marks {
	return marks{slices.Max(append(marks{uint64(clock)}, m...)) + 1}
}

func (m marks) set(b state.Backend, slot state.Slot) {
	binary.BigEndian.PutUint64(b.Mutable(slot, marked, markBytes), m[0])
}

// take removes the mark of a key, and reports whether it counted.
func (m marks) take(b state.Backend, slot state.Slot) bool {
	value, found := b.Get(slot, marked)
	counts := len(value) == markBytes && slices.Contains(m, binary.BigEndian.Uint64(value))
	if found {
		b.Clear(slot, marked)
	}
	return counts
}
