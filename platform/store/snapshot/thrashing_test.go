package snapshot

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
)

// growPastTheCache grows state to ten times what the cache covers, with a number of random lookups per checkpoint. It returns
// the most directories that a lookup has missed on average, and the merged bytes.
func growPastTheCache(lookups int, adapt bool) (worst float64, merged int64) {
	const checkpoints, blocksEach, cachedBlocks, blockLength = 200, 10, 200, 256 << 10
	random, cache := rand.New(rand.NewPCG(1, 2)), NewCache(cachedBlocks*itemBytes)
	m := &Manifest{Operators: []OperatorState{{Operator: "op"}}}
	o := &m.Operators[0]
	var indexes []*segmentIndex // by the offset of their segment
	newSegment := func(blocks int64) SegmentRef {
		indexes = append(indexes, &segmentIndex{directories: make([]atomic.Pointer[cacheItem], blocks), directoryMemory: int(blocks) * itemBytes})
		return SegmentRef{Extent: Extent{Offset: int64(len(indexes) - 1), Length: blocks * blockLength}, Groups: AllGroups(), Entries: blocks}
	}
	for range checkpoints {
		o.Segments = append(o.Segments, newSegment(blocksEach))
		u, misses := stackUnit{groups: AllGroups()}, 0
		for _, s := range o.Segments {
			u.live = append(u.live, &Segment{SegmentRef: s, index: indexes[s.Offset]})
		}
		for i := range lookups * len(u.live) {
			x := u.live[i%len(u.live)].index
			if block := random.Int32N(int32(len(x.directories))); x.directories[block].Load().touch() == nil {
				misses++
				cache.put(x, cacheKey{block, directoryPage}, new(cacheItem))
			}
		}
		worst = max(worst, float64(misses)/float64(lookups))
		merges := m.PlanPagedMerge("op", AllGroups(), nil, m.StateBytes("op", AllGroups()))
		if r := (Reader{stack: Stack{units: []stackUnit{u}}}); adapt && r.Thrashes(cache, 1) {
			merges = m.PlanMerge("op", AllGroups(), nil)
		}
		for _, merge := range merges {
			merged += merge.InputBytes()
			o.apply(Merged{merge, []SegmentRef{newSegment(merge.InputBytes() / blockLength)}})
			for _, s := range merge.Inputs {
				cache.evict(indexes[s.Offset])
			}
		}
	}
	return worst, merged
}

func TestLookupsReadFewDirectoriesAtAnySize(t *testing.T) {
	adaptive, _ := growPastTheCache(2000, true)
	if lazy, _ := growPastTheCache(2000, false); adaptive > mergeAt || lazy < 2*adaptive {
		t.Errorf("a lookup reads up to %.1f directories, and %.1f without additional merges", adaptive, lazy)
	}
}

func TestRareLookupsCauseNoAdditionalMerges(t *testing.T) {
	_, adaptive := growPastTheCache(20, true)
	if _, lazy := growPastTheCache(20, false); adaptive != lazy {
		t.Errorf("merged %d bytes, want %d", adaptive, lazy)
	}
}
