package storecheck

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/store/embednats/blockfile"
)

// Without its holes, any block is intact and has the same messages.
func FuzzScanRecords(f *testing.F) {
	h := blockfile.BlockHash("S", 1)
	f.Add(blockfile.AppendTombstone(append(blockfile.AppendTombstone(nil, h, 1, 2), "garbage"...), h, 3, 4))
	f.Fuzz(func(t *testing.T, data []byte) {
		before, rest := scanRecords(data, h), slices.Clone(data)
		for _, hole := range slices.Backward(before.holes) {
			rest = slices.Delete(rest, hole.start, hole.end)
		}
		if after := scanRecords(rest, h); after.holes != nil || !slices.Equal(after.runs, before.runs) || after.tombstones != before.tombstones {
			t.Fatalf("%+v became %+v", before, after)
		}
	})
}
