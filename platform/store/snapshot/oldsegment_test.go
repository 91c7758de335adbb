package snapshot

import (
	"io"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

// replaceWithVersion2 points ref to a segment with the same entries in the format of releases 0.1 to 0.3: each block is
// one large page, and has no directory.
func replaceWithVersion2(t *testing.T, store blob.Store, id PartID, ref *SegmentRef, entries fixed) {
	t.Helper()
	var out, blocks, index, footer encoder
	out.b = append(out.b, segmentMagic...)
	out.u16(2)
	out.u16(0)
	s, _ := newSegmentWriter(io.Discard)
	count, from := 0, 0
	for i := range entries {
		s.encode(&entries[i])
		s.last.Set(&entries[i])
		if s.info.entries++; len(s.raw.b) < blockBytes && i+1 < len(entries) {
			continue
		}
		s.closePage()
		blocks.u64(entries[from].Hash)
		blocks.u64(entries[i].Hash)
		blocks.uvarint(uint64(len(s.stored)))
		blocks.uvarint(uint64(i + 1 - from))
		s.timers.encodeTo(&blocks)
		out.b, s.stored, count, from = append(out.b, s.stored...), s.stored[:0], count+1, i+1
	}
	index.uvarint(uint64(len(s.names)))
	for _, name := range s.names {
		index.str(name)
	}
	index.uvarint(uint64(count))
	index.b = append(index.b, blocks.b...)
	footer.u64(uint64(len(out.b)))
	footer.u32(uint32(len(index.b)))
	footer.u32(checksum(index.b))
	footer.u64(uint64(len(entries)))
	footer.u16(2)
	footer.u16(0)
	footer.u32(checksum(footer.b))
	footer.b = append(footer.b, footerMagic...)
	out.b = append(append(out.b, index.b...), footer.b...)

	id.VolumeBits = 0
	ref.Extent, ref.TailBytes = Extent{Object: id.objectName(), Length: int64(len(out.b))}, int64(len(index.b)+len(footer.b))
	_, err := blob.PutBytes(t.Context(), store, ref.Object, out.b)
	succeed(t, err)
}

// storedInVersion2 is like stored, but the segment has version 2.
func storedInVersion2(t *testing.T, entries fixed) (*memblob.Store, *Manifest) {
	t.Helper()
	store, m := stored(t, entries)
	replaceWithVersion2(t, store, PartID{Pipeline: "p", Checkpoint: 1, Attempt: 1, Worker: "w"}, &m.Operator("op").Segments[0], entries)
	return store, m
}
