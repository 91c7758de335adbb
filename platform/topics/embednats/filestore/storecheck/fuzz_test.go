package storecheck

import (
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// Without its holes, any block is intact and has the same messages.
func FuzzScanRecords(f *testing.F) {
	h := blockfile.BlockHash("S", 1)
	f.Add(blockfile.AppendTombstone(append(blockfile.AppendTombstone(nil, h, 1, 2), "garbage"...), h, 3, 4))
	f.Fuzz(func(t *testing.T, data []byte) {
		before, rest := scanRecords(data, h, blockfile.Span{}), slices.Clone(data)
		for _, hole := range slices.Backward(before.holes) {
			rest = slices.Delete(rest, hole.start, hole.end)
		}
		if after := scanRecords(rest, h, blockfile.Span{}); after.holes != nil || !slices.Equal(after.runs, before.runs) || after.tombstones != before.tombstones {
			t.Fatalf("%+v became %+v", before, after)
		}
	})
}

// Any content yields a span within itself.
func FuzzChangedLengths(f *testing.F) {
	f.Add(blockfile.AppendTombstone(nil, blockfile.BlockHash("S", 1), 1, 2), uint32(30), uint32(1), int64(1), int64(1))
	f.Fuzz(func(t *testing.T, data []byte, end, count uint32, sum, weighted int64) {
		sums := blockfile.LengthSums{End: end, Count: count, Sum: sum, Weighted: weighted, Identity: crc32.ChecksumIEEE(data[:min(len(data), 20)])}
		if got := sums.Changed(data); got.Start > got.End || got.End > len(data) {
			t.Fatalf("found %v in %d bytes", got, len(data))
		}
	})
}

func FuzzParseConsumerCopy(f *testing.F) {
	f.Add([]byte("\x02\x00\x00\x00{}state"))
	f.Fuzz(func(t *testing.T, data []byte) {
		config, state, ok := parseConsumerCopy(binary.LittleEndian.AppendUint32(slices.Clone(data), crc32.ChecksumIEEE(data)))
		if ok && string(config)+string(state) != string(data[4:]) {
			t.Fatalf("%q became %q and %q", data, config, state)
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
