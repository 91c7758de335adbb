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

func TestABurstIsNotMergedWithTheSmallerSegmentsBeforeIt(t *testing.T) {
	const small, burst = 14, mergeLargeAt - 14
	m := &Manifest{Operators: []OperatorState{{Operator: "op"}}}
	o := &m.Operators[0]
	for i := range int64(small + burst) {
		size := int64(largeSegmentBytes)
		if i >= small {
			size *= 100
		}
		o.Segments = append(o.Segments, SegmentRef{Extent: Extent{Object: "part", Offset: i, Length: size}, Groups: AllGroups()})
	}
	merges := m.PlanPagedMerge("op", AllGroups(), nil, m.StateBytes("op", AllGroups()))
	if len(merges) != 1 || merges[0].InputBytes() != small*largeSegmentBytes || !merges[0].Bottom {
		t.Fatalf("got %+v, want one merge of the %d oldest segments", merges, small)
	}
	o.apply(Merged{merges[0], []SegmentRef{{Extent: Extent{Object: "merged", Length: 1}, Groups: AllGroups()}}})
	if len(o.Segments) != 1+burst || o.Segments[0].Object != "merged" {
		t.Errorf("the result does not precede the burst: %+v", o.Segments)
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

func TestSegmentsThatAreTinyForTheStateAreMergedEarly(t *testing.T) {
	const size = 2 * largeSegmentBytes
	for baseBytes, want := range map[int64]int64{size * cheapShare / 2: 0, size * cheapShare: mergeAt * size} {
		o := OperatorState{Operator: "op", Segments: []SegmentRef{{Extent: Extent{Object: "base", Length: baseBytes}, Groups: AllGroups()}}}
		for i := range int64(mergeAt) {
			o.Segments = append(o.Segments, SegmentRef{Extent: Extent{Object: "part", Offset: i, Length: size}, Groups: AllGroups(), Entries: 1})
		}
		m, merged := &Manifest{Operators: []OperatorState{o}}, int64(0)
		for _, merge := range m.PlanPagedMerge("op", AllGroups(), nil, baseBytes) {
			merged += merge.InputBytes()
		}
		if merged != want {
			t.Errorf("after a segment of %d bytes, %d bytes are merged, want %d", baseBytes, merged, want)
		}
	}
}
