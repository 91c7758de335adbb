package snapshot

import (
	"math"
	"slices"
	"strconv"
)

// PlanMerge returns the merges that are due in a range of an operator's key groups. Segments up to the newest input of
// a running merge are left out, so that a long merge does not keep newer segments from being merged.
func (m *Manifest) PlanMerge(operator string, g Groups, running []Merge) []Merge {
	return m.planMerge(operator, g, running, chooseNewest)
}

// Limits of PlanPagedMerge.
const (
	// Large segments are merged when there are mergeLargeAt of them. Newer small ones are merged among themselves.
	// Growing state is rewritten once in its first mergeLargeAt²/2 checkpoints, and twice in about 1,000.
	mergeLargeAt      = 20
	largeSegmentBytes = 2 << 20
	// So are segments below one part in cheapShare of the stored bytes. They slow down lookups as much as the others, but cost
	// little to merge.
	cheapShare = 256
	// maxSpaceAmplification is the stored size, relative to the live entries, at which PlanMerge takes over.
	maxSpaceAmplification = 2
)

// PlanPagedMerge is PlanMerge for segments of version 4. While they contain little obsolete data, a merge would hardly
// shorten a restore, and filters let point reads skip most segments. It therefore keeps more segments, and rewrites less
// than half as much. liveBytes estimates the uncompressed size of the state, and fragmented is from Reader.Fragmented.
func (m *Manifest) PlanPagedMerge(operator string, g Groups, running []Merge, liveBytes int64, fragmented ...Extent) []Merge {
	if m.StateBytes(operator, g) > maxSpaceAmplification*liveBytes {
		return m.PlanMerge(operator, g, running)
	}
	return m.planMerge(operator, g, running, func(live []SegmentRef, g Groups) (from, to int) { return chooseFragmented(live, g, fragmented) })
}

// chooseLarge returns the range of segments to merge. It minimizes their size divided by the cube of the number of segments
// that disappear. With lower powers, the same few segments are merged repeatedly as the state grows. The range usually
// includes the newest segments, unless a burst has made them much larger than those before.
func chooseLarge(live []SegmentRef, g Groups) (from, to int) {
	large := countUpToLast(live, g, largeSegmentBytes)
	if large < mergeLargeAt {
		total := (&Merge{Inputs: live, Groups: g}).InputBytes()
		kept := countUpToLast(live[:large], g, total/cheapShare)
		from, to = chooseNewest(live[kept:], g)
		return kept + from, kept + to
	}
	lowest := math.Inf(1)
	for end := len(live); end >= mergeFrom; end = min(end, large) - 1 {
		sum := 0.0
		for i, s := range slices.Backward(live[:end]) {
			sum += float64(s.bytesIn(g))
			count := min(end, large) - i
			if cost := sum / math.Pow(float64(count-1), 3); count >= mergeFrom && cost < lowest {
				from, to, lowest = i, end, cost
			}
		}
	}
	return from, to
}

// countUpToLast returns the number of segments up to the newest one of at least a size.
func countUpToLast(live []SegmentRef, g Groups, bytes int64) int {
	n := len(live)
	for n > 0 && live[n-1].bytesIn(g) < bytes {
		n--
	}
	return n
}

func chooseNewest(live []SegmentRef, g Groups) (from, to int) {
	return len(live) - chooseRun(live, g), len(live)
}

// bytesIn estimates the size of a segment within some of its key groups.
func (s *SegmentRef) bytesIn(g Groups) int64 {
	return s.Length * int64(g.Last-g.First+1) / s.storedGroups()
}

// storedGroups returns the number of key groups that share the segment's bytes and entries. After a rescale, it includes
// those in which a merge has replaced the segment.
func (s *SegmentRef) storedGroups() int64 {
	const shift = 64 - GroupBits
	return max(int64(s.Groups.Last-s.Groups.First), int64(s.LastHash>>shift)-int64(s.FirstHash>>shift)) + 1
}

func (m *Manifest) planMerge(operator string, g Groups, running []Merge, choose func([]SegmentRef, Groups) (from, to int)) []Merge {
	o := m.Operator(operator)
	if o == nil {
		return nil
	}
	var out []Merge
	for _, u := range o.units(g) {
		free := u.live
		for i, s := range u.live {
			if slices.ContainsFunc(running, func(r Merge) bool { return r.reads(operator, u.groups, s) }) {
				free = u.live[i+1:]
			}
		}
		if from, to := choose(free, u.groups); from < to {
			bottom := from == 0 && len(free) == len(u.live)
			out = append(out, Merge{Operator: operator, Groups: u.groups, Inputs: free[from:to:to], Bottom: bottom, floors: o.paneFloors()})
		}
	}
	return out
}

// reads reports whether the merge reads a segment within the given key groups.
func (m *Merge) reads(operator string, g Groups, s SegmentRef) bool {
	_, common := m.Groups.intersect(g)
	return common && m.Operator == operator && slices.ContainsFunc(m.Inputs, func(in SegmentRef) bool { return in.same(s.Extent) })
}

// InputBytes estimates how much the merge reads.
func (m *Merge) InputBytes() (total int64) {
	for _, s := range m.Inputs {
		total += s.bytesIn(m.Groups)
	}
	return total
}

// HasInputs reports whether all inputs of a merge are still live, and have not been moved out of the checkpoint log. If
// not, its result would be discarded or its inputs deleted.
func (m *Manifest) HasInputs(merge Merge) bool {
	o := m.Operator(merge.Operator)
	return o != nil && !slices.ContainsFunc(merge.Inputs, func(in SegmentRef) bool {
		return !slices.ContainsFunc(o.Segments, func(s SegmentRef) bool {
			return s.same(in.Extent) && s.Groups.contains(merge.Groups) && (s.logged() || !in.logged())
		})
	})
}

// LiveSegmentsOf returns the most segments that are live in one key group of a range.
func (m *Manifest) LiveSegmentsOf(operator string, g Groups) (n int) {
	o := m.Operator(operator)
	if o == nil {
		return 0
	}
	for _, u := range o.units(g) {
		n = max(n, len(u.live))
	}
	return n
}

// CompactionItem returns the item by which a worker declares that it is still writing objects under an ID. The sweeper
// keeps those objects while the newest manifest contains the item and their attempt is running.
func CompactionItem(id uint64) Item {
	return Item{Kind: KindCompaction, Key: strconv.FormatUint(id, 10)}
}

func (m *Manifest) compactionsInFlight() (ids []uint64) {
	for _, o := range m.Operators {
		for _, item := range m.Items(o.Operator, KindCompaction) {
			if id, err := strconv.ParseUint(item.Key, 10, 64); err == nil {
				ids = append(ids, id)
			}
		}
	}
	return ids
}
