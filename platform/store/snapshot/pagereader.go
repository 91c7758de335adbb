package snapshot

import (
	"bytes"

	"github.com/weirstream/weir/platform/store/blob"
)

// maxGrowingReadAhead limits the read-ahead of an iterator that has none configured.
const maxGrowingReadAhead = 64 << 10

// pageReader reads the directories and pages of a segment for an iterator. After a failure, its methods return nil.
type pageReader struct {
	of      *Iterator
	segment *Segment
	last    uint64 // the highest hash that is required
	point   bool   // only that hash is required
	ahead   int64  // bytes
	err     error

	stored      []byte // the result of the last read of pages
	storedAt    int64
	buffer, raw []byte
}

// modes returns how to read a range at first, and again if it is damaged.
func (r *pageReader) modes() [2]readMode {
	if r.of.NoWait {
		return [2]readMode{readNoWait, readVerified}
	}
	return [2]readMode{readWait, readVerified}
}

// buffered returns a range if it has been read ahead, or else nil.
func (r *pageReader) buffered(begin, end int64) []byte {
	if begin < r.storedAt || end > r.storedAt+int64(len(r.stored)) {
		return nil
	}
	return r.stored[begin-r.storedAt : end-r.storedAt]
}

// directory returns the directory of a block. Scans do not keep theirs, which would displace those of point reads.
func (r *pageReader) directory(block int, keep bool) *cacheItem {
	x := r.segment.index
	if item := x.directories[block].Load().touch(); item != nil {
		return item
	}
	item, ref := new(cacheItem), &x.blocks[block]
	offsets := []int64{ref.copyOffset, ref.offset}
	if !keep || !r.point || block >= x.copied {
		offsets = offsets[1:]
	}
	var err error
	for _, offset := range offsets {
		for _, mode := range r.modes() {
			var stored []byte
			if stored, err = r.readDirectory(block, offset, mode); err != nil {
				r.err = err
				return nil
			}
			if item.directory, err = x.openDirectory(block, stored); err == nil {
				if keep && (x.paged || r.of.CachePages) {
					r.segment.cache.put(x, cacheKey{int32(block), directoryPage}, item)
				}
				return item
			}
		}
	}
	r.err = r.segment.damage(block, err)
	return nil
}

// readDirectory returns a stored directory or its copy, in new memory.
func (r *pageReader) readDirectory(block int, offset int64, mode readMode) ([]byte, error) {
	ctx, ref := r.of.ctx, &r.segment.index.blocks[block]
	stored := bytes.Clone(r.buffered(offset, offset+int64(ref.directoryBytes)))
	if !r.segment.index.paged || stored != nil && mode != readVerified {
		return stored, nil
	}
	if offset == ref.copyOffset && mode == readWait {
		ctx = blob.Clustered(ctx)
	}
	stored, err := r.segment.read(ctx, block, offset, int64(ref.directoryBytes), mode, r.of.Batch, &stored)
	if r.segment.Inline != nil {
		stored = bytes.Clone(stored) // the cache must not retain a manifest
	}
	return stored, err
}

// readPage returns a raw page, which is valid until the next one is read.
func (r *pageReader) readPage(block int, dir *cacheItem, page int) (raw []byte) {
	ref := &r.segment.index.blocks[block]
	first := ref.offset + int64(ref.directoryBytes)
	begin, end := first+dir.begin(page), first+dir.begin(page+1)
	var err error
	for _, mode := range r.modes() {
		if r.buffered(begin, end) == nil || mode == readVerified {
			until := end
			if ahead := max(r.ahead, r.of.ReadAhead); begin+ahead > end {
				until = max(end, min(begin+ahead, r.requiredEnd(ref, dir)))
			}
			r.storedAt = begin
			if r.stored, err = r.segment.read(r.of.ctx, block, begin, until-begin, mode, r.of.Batch, &r.buffer); err != nil {
				r.err = err
				return nil
			}
		}
		if r.of.NoWait && r.of.merger.err != nil { // the search will be repeated, so it only prefetches
			r.err = r.of.merger.err
			return nil
		}
		if raw, err = openPage(r.buffered(begin, end), &r.raw); err == nil {
			return raw
		}
	}
	r.err = r.segment.damage(block, err)
	return nil
}

// requiredEnd returns an offset after which no entry is required, given the current block.
func (r *pageReader) requiredEnd(ref *blockRef, dir *cacheItem) int64 {
	if ref.last > r.last {
		return ref.offset + int64(ref.directoryBytes) + dir.begin(dir.pageOf(r.last+1)+1)
	}
	_, end := r.segment.index.span(ref.last, r.last)
	last := &r.segment.index.blocks[end-1]
	return last.offset + int64(last.length)
}

// cachedPage returns a page through the cache.
func (r *pageReader) cachedPage(block int, dir *cacheItem, page int) *cacheItem {
	s, key := r.segment, cacheKey{int32(block), int32(page)}
	if item := s.cache.get(s.index, key); item != nil {
		return item
	}
	raw := r.readPage(block, dir, page)
	if r.err != nil {
		return nil
	}
	item, err := indexPage(raw, s.index.states)
	if err != nil {
		r.err = s.damage(block, err)
		return nil
	}
	s.cache.put(s.index, key, item)
	return item
}
