package snapshot

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"
	"sort"
	"sync/atomic"
)

const (
	// minFilteredEntries is the size from which a segment has filters. A smaller one is read almost as fast as a filter.
	minFilteredEntries = 1024
	// filterHashes is the number of hashes after which a filter is written. The filter is then smaller than a data block.
	filterHashes = 8192
	// hashesPerWord gives a false positive rate of about 1%.
	hashesPerWord = 5
	wordBytes     = 8
)

// filter is a blocked Bloom filter: a hash sets five bits in one little-endian 64-bit word. See ADR 163.
type filter []byte

// probe is part of the stored format. The hashes of a filter share their high bits, so they are mixed first.
func (f filter) probe(hash uint64) (word []byte, mask uint64) {
	i, _ := bits.Mul64(hash*0x9e3779b97f4a7c15, uint64(len(f)/wordBytes))
	h := hash * 0xd6e8feb86659fd93
	return f[i*wordBytes:], 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63) | 1<<(h>>40&63) | 1<<(h>>34&63)
}

func (f filter) add(hash uint64) {
	word, mask := f.probe(hash)
	binary.LittleEndian.PutUint64(word, binary.LittleEndian.Uint64(word)|mask)
}

func (f filter) mayContain(hash uint64) bool {
	word, mask := f.probe(hash)
	return binary.LittleEndian.Uint64(word)&mask == mask
}

// writeFilter writes the filter of the hashes that have appeared since the previous filter.
func (s *segmentWriter) writeFilter() error {
	size := blockHead + (len(s.hashes)/hashesPerWord+1)*wordBytes
	s.stored = slices.Grow(s.stored[:0], size)[:size]
	clear(s.stored)
	for _, hash := range s.hashes {
		filter(s.stored[blockHead:]).add(hash)
	}
	s.hashes, s.first = s.hashes[:0], s.info.lastHash
	return s.writeBlock(s.stored, 0, codecFilter)
}

func openFilter(block []byte) (filter, error) {
	if _, err := openBlock(block, nil); err != nil {
		return nil, err
	}
	f := block[blockHead:]
	if block[blockHead-1] != codecFilter || len(f) == 0 || len(f)%wordBytes != 0 {
		return nil, errors.New("the block is not a valid filter")
	}
	return f, nil
}

// filterOf returns the position in x.filters of the filter that covers a hash, or len(x.filters) if there is none.
func (x *segmentIndex) filterOf(hash uint64) int {
	return sort.Search(len(x.filters), func(i int) bool { return x.blocks[x.filters[i]].last >= hash })
}

// filterBytes returns the size of the filters that cover a range of hashes.
func (x *segmentIndex) filterBytes(first, last uint64) (n int64) {
	for _, number := range x.filters[x.filterOf(first):min(x.filterOf(last)+1, len(x.filters))] {
		n += int64(x.blocks[number].length)
	}
	return n
}

func (r *Reader) readFilter(ctx context.Context, s *openSegment, number int) (filter, error) {
	stream := blockStream{ctx: ctx, reader: r, segment: s, at: number, to: number + 1}
	if err := stream.read(); err != nil {
		return nil, err
	}
	f, err := openFilter(stream.stored)
	if err != nil {
		return nil, stream.damage(number, err.Error())
	}
	return f, nil
}

// UseFilters lets Hashes load and keep the filters of each segment whose size admit accepts. The smallest segments are
// offered first, because they are the least likely to contain a key. It must be called before the first read.
func (r *Reader) UseFilters(admit func(bytes int64) bool) {
	var segments []*openSegment
	for _, u := range r.units {
		for _, s := range u.live {
			if len(s.index.filters) > 0 && !slices.Contains(segments, s) {
				segments = append(segments, s)
			}
		}
	}
	slices.SortStableFunc(segments, func(x, y *openSegment) int { return cmp.Compare(x.Entries, y.Entries) })
	for _, s := range segments {
		if admit(s.index.filterBytes(r.groups.Hashes())) {
			s.filters = make([]atomic.Pointer[filter], len(s.index.filters))
		}
	}
}

// appendCandidates appends the hashes that the filters of a segment do not exclude.
func (r *Reader) appendCandidates(ctx context.Context, dst []uint64, s *openSegment, hashes []uint64) ([]uint64, error) {
	for _, hash := range hashes {
		if i := s.index.filterOf(hash); i < len(s.filters) {
			if s.filters[i].Load() == nil {
				f, err := r.readFilter(ctx, s, s.index.filters[i])
				if err != nil {
					return nil, err
				}
				s.filters[i].Store(&f)
			}
			if !s.filters[i].Load().mayContain(hash) {
				continue
			}
		}
		dst = append(dst, hash)
	}
	return dst, nil
}

// excludes reports whether a filter proves that a segment does not contain a hash.
func (t *Table) excludes(ctx context.Context, s *openSegment, hash uint64) (bool, error) {
	i := s.index.filterOf(hash)
	if i == len(s.index.filters) {
		return false, nil
	}
	number := s.index.filters[i]
	b := t.cache.get(s.index, number)
	if b == nil {
		f, err := t.readFilter(ctx, s, number)
		if err != nil {
			return false, err
		}
		b = &lookupBlock{data: f}
		t.cache.put(s.index, number, b)
	}
	return !filter(b.data).mayContain(hash), nil
}
