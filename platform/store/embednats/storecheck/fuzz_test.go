package storecheck

import (
	"maps"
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

// The ends that any file yields can be stored again.
func FuzzParseEnds(f *testing.F) {
	f.Add(AppendEnd(AppendEnd(AppendEnd(nil, "a", End{Block: 1, Size: 30}), "b", End{Block: 2, Size: 60}), "a", End{}))
	f.Fuzz(func(t *testing.T, data []byte) {
		var again []byte
		ends := parseEnds(data)
		for name, e := range ends {
			again = AppendEnd(again, name, e)
		}
		if got := parseEnds(again); !maps.Equal(got, ends) {
			t.Fatalf("%v became %v", ends, got)
		}
	})
}
