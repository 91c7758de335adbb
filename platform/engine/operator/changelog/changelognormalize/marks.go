package changelognormalize

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/format/changerow"
)

// marks records the keys of a new snapshot, between frame.KindMark and frame.KindSweep. It is not checkpointed, because a
// source does not sweep if it has restarted or exceeded changerow.MaxSweepRows since the mark.
type marks struct {
	active bool
	hashes []uint64
}

func (m *marks) note(hashes []uint64) {
	if !m.active {
		return
	}
	if m.hashes = append(m.hashes, hashes...); len(m.hashes) > changerow.MaxSweepRows {
		*m = marks{}
	}
}

// finish stops recording, and returns the sorted key hashes.
func (m *marks) finish() ([]uint64, error) {
	if !m.active {
		return nil, errors.New("cannot delete the rows that a new snapshot lacks: its keys were not recorded")
	}
	hashes := m.hashes
	*m = marks{}
	slices.Sort(hashes)
	return hashes, nil
}
