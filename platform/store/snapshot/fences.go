package snapshot

import (
	"bytes"
	"cmp"
	"sort"
	"sync/atomic"

	"github.com/weirstream/weir/platform/store/state"
)

// fences are the first positions of a block's pages, as far as searches have required them. They are cached with the
// block's directory.
type fences struct {
	pages []atomic.Pointer[fence]
	last  atomic.Pointer[state.Entry] // the most recent collection, which most fences share
}

type fence struct {
	collection *state.Entry
	sub        []byte
}

// The approximate sizes of a pointer, and of a fence without its sub.
const (
	pointerBytes = 8
	fenceBytes   = 40
)

// searchWithinHash returns the last page that starts at or before a position, given the first page of its hash. Indexes
// contain only hashes, so it compares fences.
func (s *segmentIterator) searchWithinHash(at *state.Entry, block int, dir *cacheItem, page int) (int, *cacheItem, int) {
	later := s.segment.index.blocks[block+1:]
	if len(later) > 0 && later[0].first == at.Hash {
		if n := sort.Search(len(later), func(i int) bool { return later[i].first > at.Hash || s.startsAfter(at, block+1+i, 0) }); n > 0 {
			block, dir, page = block+n, s.directory(block+n, true), 0
		}
	}
	if s.err == nil && dir.continues(page, at.Hash) {
		page += sort.Search(dir.count()-1-page, func(i int) bool { return !dir.continues(page+i, at.Hash) || s.startsAfter(at, block, page+1+i) })
	}
	return block, dir, page
}

// startsAfter reports whether a page starts after a position, or cannot be read.
func (s *segmentIterator) startsAfter(at *state.Entry, block, page int) bool {
	if s.err != nil {
		return true
	}
	dir := s.directory(block, true)
	if dir == nil {
		return true
	}
	if dir.fences.Load() == nil && dir.fences.CompareAndSwap(nil, &fences{pages: make([]atomic.Pointer[fence], dir.count())}) {
		s.segment.cache.grow(dir, dir.count()*pointerBytes)
	}
	f := dir.fences.Load().pages[page].Load()
	if f == nil {
		if f = s.readFence(block, dir, page); f == nil {
			return true
		}
	}
	if SameCollection(f.collection, at) && f.sub != nil && at.Sub != nil {
		return bytes.Compare(f.sub, at.Sub) > 0
	}
	first := *f.collection
	first.Sub = f.sub
	return Compare(&first, at) > 0
}

func (s *segmentIterator) readFence(block int, dir *cacheItem, page int) *fence {
	s.valid = false
	if s.entries.reset(s.readPage(block, dir, page), s.segment.index.states); !s.entries.next() {
		s.err = cmp.Or(s.err, s.segment.damage(block, cmp.Or(s.entries.d.err, errShort)))
		return nil
	}
	e, all := s.entry(), dir.fences.Load()
	f, size := &fence{all.last.Load(), bytes.Clone(e.Sub)}, fenceBytes+len(e.Sub)
	if f.collection == nil || !SameCollection(f.collection, e) {
		f.collection, size = &state.Entry{Hash: e.Hash, State: e.State, Key: bytes.Clone(e.Key)}, size+restartBytes+len(e.Key)
		all.last.Store(f.collection)
	}
	all.pages[page].Store(f)
	s.segment.cache.grow(dir, size)
	return f
}
