package snapshot

import "slices"

// A collection that grows over many checkpoints has a fragment in many segments, and filters cannot spare a lookup any of
// them. Such segments are merged once these reads have cost as much as the merge, which therefore at most doubles the cost.

// Merging this many stored bytes or entries takes about as long as reading a page.
const (
	mergedBytesPerPage   = 2 << 10
	mergedEntriesPerPage = 16
)

// countFragments credits each segment that a lookup has found with the read of the next one, which merging it with all
// newer segments would save. The oldest gets no credit: it is usually far larger, and new fragments would follow anyway.
func (it *Iterator) countFragments() {
	found := it.merger.heap // still in the order of age
	for i := 1; i < len(found)-1; i++ {
		it.segments[found[i].age].segment.index.fragmentReads.Add(1)
	}
}

// Fragmented returns the segments that are worth merging with all newer ones, because lookups read the same keys in them.
func (r *Reader) Fragmented() (oldest []Extent) {
	for _, u := range r.stack.units {
		var balance int64
		var from *Segment
		for _, s := range slices.Backward(u.live) {
			reads := s.index.fragmentReads.Load()
			cost := (s.Length/mergedBytesPerPage + s.Entries/mergedEntriesPerPage) * int64(u.groups.Last-u.groups.First+1) / s.storedGroups()
			if balance += reads - cost; balance > 0 && reads > 0 {
				from = s
			}
		}
		if from != nil {
			oldest = append(oldest, from.Extent)
		}
	}
	return oldest
}

// chooseFragmented returns the range from the oldest fragmented segment on, unless chooseLarge starts at an older one.
func chooseFragmented(live []SegmentRef, g Groups, fragmented []Extent) (from, to int) {
	from, to = chooseLarge(live, g)
	oldest := slices.IndexFunc(live, func(s SegmentRef) bool { return slices.ContainsFunc(fragmented, s.same) })
	if oldest >= 0 && len(live)-oldest >= mergeFrom && (from == to || oldest <= from) {
		return oldest, len(live)
	}
	return from, to
}
