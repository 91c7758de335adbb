package storecheck

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// LogEnd returns the term and the index of the last entry of a closed Raft group, whose files must have passed their checks. The
// sequence of a record is the index of its entry, which starts with the leader's ID and the term.
//
//	| leader 8 | term 8 | ...
func (s Store) LogEnd() (term, index uint64, err error) {
	snapshots, err := os.ReadDir(s.path("snapshots"))
	if err != nil {
		return 0, 0, err
	}
	for _, e := range snapshots {
		var t, i uint64
		if _, err := fmt.Sscanf(e.Name(), "snap.%d.%d", &t, &i); err == nil && i > index {
			term, index = t, i
		}
	}
	numbers, err := s.blocks()
	if err != nil {
		return 0, 0, err
	}
	for _, n := range slices.Backward(numbers) {
		data, err := s.readBlock(n)
		if err != nil {
			return 0, 0, err
		}
		found, h := false, blockfile.BlockHash(s.Name(), n)
		for r := recordAt(data, 0); r != nil && r.Intact(h); r = recordAt(data, 0) {
			if entry := r[r.SubjectEnd() : len(r)-blockfile.ChecksumBytes]; len(entry) >= 16 && r.Sequence()&(blockfile.Tombstone|blockfile.Erased) == 0 {
				found, term, index = true, max(term, binary.LittleEndian.Uint64(entry[8:])), max(index, r.Sequence())
			}
			data = data[len(r):]
		}
		if found {
			break
		}
	}
	return term, index, nil
}
