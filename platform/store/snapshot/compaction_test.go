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

func TestAMergeAfterARescaleKeepsTheSizeOfOtherTasks(t *testing.T) {
	const size, tasks = 1 << 30, 8
	first, last := AllGroups().Hashes()
	whole := SegmentRef{Extent: Extent{Object: "part", Length: size}, Groups: AllGroups(), FirstHash: first, LastHash: last}
	m := &Manifest{Operators: []OperatorState{{Operator: "op", Segments: []SegmentRef{whole}}}}
	const width = 1 << GroupBits / tasks
	for _, task := range []uint16{3, 0, 6, 7, 1, 5, 2, 4} {
		g := Groups{task * width, task*width + width - 1}
		if own, all := m.StateBytes("op", g), m.StateBytes("op", AllGroups()); own != size/tasks || all != size {
			t.Fatalf("task %d has %d of %d bytes, want %d of %d", task, own, all, size/tasks, size)
		}
		output := SegmentRef{Extent: Extent{Object: "merged", Offset: int64(task), Length: size / tasks}, Groups: g}
		m.Operators[0].apply(Merged{Merge{Groups: g, Inputs: []SegmentRef{whole}}, []SegmentRef{output}})
	}
}
