package snapshot

import "testing"

func TestLiveBytesIgnoreCompressionAndObsoleteEntries(t *testing.T) {
	const keys, want = 40_000, 40_000 * (16 + 16 + 100)
	entries := values(keys, 100)
	for _, old := range []int{3, 0} {
		for _, segments := range [][]fixed{{entries}, {entries, entries, entries}} {
			store, m := writeSegments(t, old, segments...)
			got, err := m.LiveBytes(t.Context(), store, "op", AllGroups())
			if err != nil || got < want*9/10 || got > want*11/10 {
				t.Errorf("%d segments of %d bytes in total: got %d and error %v, want about %d", len(segments), m.StateBytes("op", AllGroups()), got, err, want)
			}
		}
	}
}
