package snapshot

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/store/blob"
)

// Needs tells which pieces of objects a restore reads of an operator's key groups,
// save those of segments that an earlier manifest had for them already. It reads
// the new segments' tails, which are among what is needed.
func (m *Manifest) Needs(ctx context.Context, store blob.Store, operator string, g Groups, before *Manifest, need func(object string, offset, length int64) error) error {
	o := m.Operator(operator)
	if o == nil {
		return nil
	}
	var known []SegmentRef
	if before != nil {
		if was := before.Operator(operator); was != nil {
			known = was.Segments
		}
	}
	for _, s := range o.Segments {
		common, some := s.Groups.intersect(g)
		if !some || s.Inline != nil || slices.ContainsFunc(known, func(k SegmentRef) bool { return k.same(s.Extent) }) {
			continue
		}
		index, err := readIndex(ctx, store, operator, s)
		if err != nil {
			return fmt.Errorf("cannot list the objects that checkpoint %d references: %w", m.Meta.Checkpoint, err)
		}
		begin, end := index.span(common.Hashes())
		if begin == end {
			continue
		}
		name, at := s.place()
		first, last := index.blocks[begin], index.blocks[end-1]
		var ranges []volumeRange
		if copied := min(end, index.copied); begin < copied {
			final := index.blocks[copied-1]
			ranges = slices.Collect(volumeRanges(name, at+first.copyOffset, final.copyOffset+int64(final.directoryBytes)-first.copyOffset))
		}
		for _, v := range slices.AppendSeq(ranges, volumeRanges(name, at+first.offset, last.offset+int64(last.length)-first.offset)) {
			if err := need(v.object, v.offset, v.length); err != nil {
				return err
			}
		}
	}
	return nil
}
