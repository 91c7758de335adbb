package snapshot

import "testing"

func TestLiveStateIsRewrittenLess(t *testing.T) {
	const checkpoints, size = 1000, 16 << 20
	// grow returns the bytes that merges write per byte of state, and the most segments.
	grow := func(livePercent int64) (amplification float64, most int) {
		m := &Manifest{Operators: []OperatorState{{Operator: "op"}}}
		o := &m.Operators[0]
		for i := range int64(checkpoints) {
			o.Segments = append(o.Segments, SegmentRef{Extent: Extent{Object: "part", Offset: i, Length: size}, Groups: AllGroups(), Entries: size})
			most = max(most, len(o.Segments))
			for _, merge := range m.PlanPagedMerge("op", AllGroups(), nil, (i+1)*size*livePercent/100) {
				n := merge.InputBytes()
				o.apply(Merged{merge, []SegmentRef{{Extent: Extent{Object: "merged", Offset: i, Length: n}, Groups: AllGroups(), Entries: n}}})
				amplification += float64(n) / (checkpoints * size)
			}
		}
		return amplification, most
	}
	lazy, lazySegments := grow(100)
	eager, eagerSegments := grow(40)
	if lazy > eager/2 || lazySegments > mergeLargeAt || eagerSegments > MaxLiveSegments {
		t.Errorf("live state is rewritten %.1f times in %d segments, and mostly obsolete state %.1f times in %d", lazy, lazySegments, eager, eagerSegments)
	}
}
