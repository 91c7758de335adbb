package snapshot

import "github.com/weirstream/weir/platform/store/state"

// segmentIterator is a stream that can seek.
type segmentIterator struct {
	pageReader
	dir         *cacheItem // of block
	block, page int
	entries     blockEntries
	valid       bool // entries is at an entry
	after       Position
}

// reset selects a segment, and keeps only the buffers.
func (s *segmentIterator) reset(of *Iterator, segment *Segment) {
	s.of, s.segment, s.stored, s.dir, s.valid, s.err = of, segment, nil, nil, false, nil
	if max(cap(s.buffer), cap(s.raw)) > max(int(of.ReadAhead), blockBytes)*2 {
		s.buffer, s.raw, s.entries = nil, nil, blockEntries{}
	}
}

func (s *segmentIterator) entry() *state.Entry { return &s.entries.entry }
func (s *segmentIterator) failure() error      { return s.err }

// seek moves to the first entry at or after a position, up to the hash last. With exact, it can fail to find a later entry.
func (s *segmentIterator) seek(at *state.Entry, last uint64, exact bool) bool {
	s.last, s.point, s.err = last, at.Hash == last, nil
	x := s.segment.index
	block := x.blockOf(at.Hash)
	if block == len(x.blocks) {
		return false
	}
	s.ahead = 0
	if x.directories[block].Load() == nil || !x.paged {
		if x.blocks[block].first > last {
			return false
		}
	}
	dir := s.directory(block, true)
	if dir == nil || s.point && dir.filter != nil && !dir.filter.mayContain(last) {
		return false
	}
	page := dir.pageOf(at.Hash)
	if at.State != "" && dir.last(page) == at.Hash {
		if block, dir, page = s.searchWithinHash(at, block, dir, page); s.err != nil {
			return false
		}
	}
	if !s.valid || block != s.block || page != s.page || s.of.CachePages || Compare(s.entry(), at) > 0 {
		if s.block, s.dir, s.page = block, dir, page; !s.open(at) {
			return false
		}
	}
	for !s.valid || Compare(s.entry(), at) < 0 {
		s.entries.skipBelow(at.Hash)
		if s.valid = s.entries.next(); !s.valid {
			return (!exact || s.entries.d.err != nil) && s.next()
		}
	}
	return s.entry().Hash <= last
}

// open opens the current page, before any entry that is not below a position.
func (s *segmentIterator) open(at *state.Entry) bool {
	s.valid = false
	if !s.of.CachePages {
		s.entries.reset(s.readPage(s.block, s.dir, s.page), s.segment.index.states)
	} else if page := s.cachedPage(s.block, s.dir, s.page); page != nil {
		s.entries.reset(page.raw, s.segment.index.states)
		s.entries.restartBefore(page, at)
	}
	return s.err == nil
}

func (s *segmentIterator) next() bool {
	for {
		if s.valid = s.entries.next(); s.valid {
			return s.entry().Hash <= s.last
		}
		if err := s.entries.d.err; err != nil {
			s.err = s.segment.damage(s.block, err)
		}
		if s.err != nil || !s.nextPage() {
			return false
		}
		s.entries.reset(s.readPage(s.block, s.dir, s.page), s.segment.index.states)
	}
}

func (s *segmentIterator) nextPage() bool {
	s.ahead = min(s.ahead+pageBytes, maxGrowingReadAhead)
	if s.page+1 < s.dir.count() {
		if s.dir.last(s.page) >= s.last && !s.dir.continues(s.page, s.last) {
			return false
		}
		s.page++
		return true
	}
	if blocks := s.segment.index.blocks; s.block+1 == len(blocks) || blocks[s.block+1].first > s.last {
		return false
	}
	s.block, s.dir, s.page = s.block+1, s.directory(s.block+1, false), 0
	return s.err == nil
}

func (s *segmentIterator) skip() bool {
	if s.dir.last(s.page) > s.entry().Hash {
		return s.next()
	}
	s.after.SetAfter(s.entry())
	return s.seek(&s.after.Entry, s.last, false)
}
