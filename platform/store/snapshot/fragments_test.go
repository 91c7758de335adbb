package snapshot

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
)

// growLists appends an entry to the lists of random keys in each checkpoint, and looks up random keys in between. The
// segments count as large. It returns the average number of live segments, and the number of merged entries.
func growLists(t *testing.T, seed uint64, keys, lookups int) (segments float64, merged int64) {
	const checkpoints, appends = 16, 200
	random, store, lengths := rand.New(rand.NewPCG(seed, 2)), memblob.New(memblob.Options{}), map[uint64]int{}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	hashOf := func(key int) uint64 { return uint64(key) * 0x9e3779b97f4a7c15 }
	var m *Manifest
	var r *Reader
	var parts []*Part
	for id := uint64(1); id <= checkpoints; id++ {
		var hashes []uint64
		for range appends {
			hashes = append(hashes, hashOf(random.IntN(keys)))
		}
		slices.Sort(hashes)
		var changes fixed
		for _, hash := range slices.Compact(hashes) {
			sub := binary.BigEndian.AppendUint64(nil, uint64(lengths[hash]))
			changes = append(changes, state.Entry{Hash: hash, State: "list", Key: fmt.Append(nil, hash), Sub: sub, Value: []byte("row")})
			lengths[hash]++
		}
		part, err := WritePart(t.Context(), store, PartID{Pipeline: "uid", Checkpoint: 2 * id, Attempt: 1, Worker: "w"},
			[]OperatorSnapshot{{Operator: "op", Groups: AllGroups(), Keyed: changes}})
		must(err)
		m, err = BuildManifest(m, Meta{Pipeline: "uid", Checkpoint: 2 * id, Attempt: 1, Kind: Checkpoint}, append(parts, part))
		must(err)
		_, _, err = WriteManifest(t.Context(), store, m)
		must(err)
		r, err = NewReader(t.Context(), m, ReaderOptions{Store: store, Operator: "op", Groups: AllGroups(), Cache: NewCache(1 << 20), Previous: r})
		must(err)

		var it Iterator
		it.Reset(t.Context(), r.Stack())
		for range lookups {
			hash, found := hashOf(random.IntN(keys)), 0
			for e := it.SeekGE(&state.Entry{Hash: hash}, hash); e != nil; e = it.Next() {
				found++
			}
			if must(it.Err()); found != lengths[hash] {
				t.Fatalf("checkpoint %d: found %d entries of hash %x, want %d", id, found, hash, lengths[hash])
			}
		}
		segments, parts = segments+float64(m.LiveSegments())/checkpoints, nil

		fragmented := r.Fragmented()
		merges := m.planMerge("op", AllGroups(), nil, func(live []SegmentRef, g Groups) (from, to int) {
			large := slices.Clone(live)
			for i := range large {
				large[i].Length = largeSegmentBytes
			}
			return chooseFragmented(large, g, fragmented)
		})
		if len(merges) > 0 {
			part, err = RunMerge(t.Context(), store, PartID{Pipeline: "uid", Checkpoint: 2*id + 1, Attempt: 1, Worker: MergeWorker}, merges)
			must(err)
			parts, merged = []*Part{part}, merged+part.Merged[0].Output[0].Entries
		}
	}
	return segments, merged
}

func TestOnlyListsThatAreReadInManySegmentsAreMergedEarly(t *testing.T) {
	for seed := range uint64(5) {
		if segments, _ := growLists(t, seed, 100, 500); segments > 4 {
			t.Errorf("seed %d: frequent lookups read %.1f segments on average, want at most 4", seed, segments)
		}
		if _, merged := growLists(t, seed, 1_000_000, 500); merged > 0 {
			t.Errorf("seed %d: merged %d entries, although each list is in one segment", seed, merged)
		}
		// Each lookup reads at most 16 segments.
		if _, merged := growLists(t, seed, 100, 1); merged > 16*16*mergedEntriesPerPage {
			t.Errorf("seed %d: merged %d entries for 16 lookups", seed, merged)
		}
	}
}
