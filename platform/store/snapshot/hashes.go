package snapshot

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"

	"github.com/weirstream/weir/platform/store/state"
)

// maxGapBytes is the largest distance between two blocks that are read with one request.
const maxGapBytes = 64 << 10

// Hashes is like Hash for several hashes, which must be sorted. It reads only blocks that can contain one of them, and
// bypasses the cache.
func (r *Reader) Hashes(ctx context.Context, hashes []uint64, visit func(state.Entry) error) error {
	for _, u := range r.units {
		first, last := u.groups.Hashes()
		begin, _ := slices.BinarySearch(hashes, first)
		end := sort.Search(len(hashes), func(i int) bool { return hashes[i] > last })
		if begin == end {
			continue
		}
		open := make([]*hashStream, len(u.live))
		for i, s := range u.live {
			h := hashStreams.Get().(*hashStream)
			var err error
			if h.candidates, err = r.appendCandidates(ctx, h.candidates[:0], s, hashes[begin:end]); err != nil {
				return fmt.Errorf("cannot read operator %s from checkpoint %d: %w", r.operator, r.checkpoint, err)
			}
			h.ctx, h.reader, h.segment, h.hashes, open[i] = ctx, r, s, h.candidates, h
		}
		err := mergeLive(r, open, visit)
		for _, h := range open {
			*h = hashStream{blockStream: blockStream{buffer: h.buffer}, raw: h.raw, candidates: h.candidates}
			hashStreams.Put(h)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hashStream yields the entries of one segment that have one of a list of hashes.
type hashStream struct {
	blockStream          // its stored bytes are the blocks from at to to
	hashes      []uint64 // not passed yet
	candidates  []uint64 // the buffer of hashes
	raw         []byte
}

// hashStreams keeps the buffers of finished streams, because allocating a block costs more than reading it.
var hashStreams = sync.Pool{New: func() any { return new(hashStream) }}

func (s *hashStream) next() bool {
	for {
		for s.entries.next() {
			hash := s.entries.entry.Hash
			if s.hashes = skipBelow(s.hashes, hash); len(s.hashes) == 0 {
				return false
			}
			if s.hashes[0] == hash {
				return true
			}
			if s.hashes[0] > s.segment.index.blocks[s.at-1].last {
				break
			}
		}
		if err := s.entries.d.err; err != nil {
			s.err = s.damage(s.at-1, err.Error())
			return false
		}
		var number int
		if number, s.hashes = s.segment.index.nextBlock(s.at, s.hashes); len(s.hashes) == 0 {
			return false
		}
		if s.err = s.open(number); s.err != nil {
			return false
		}
	}
}

// open decompresses a block. If it has to read the block, it also reads the required blocks that follow closely.
func (s *hashStream) open(number int) (err error) {
	x := s.segment.index
	block := x.blocks[number]
	if number < s.to {
		s.stored = s.stored[block.offset-x.blocks[s.at].offset:]
	} else {
		s.at, s.to = number, number+1
		for next, rest := x.nextBlock(s.to, s.hashes); len(rest) > 0; next, rest = x.nextBlock(s.to, rest) {
			b := x.blocks[next]
			if b.offset-x.blocks[s.to].offset > maxGapBytes || b.offset+int64(b.length)-block.offset > maxReadBytes {
				break
			}
			s.to = next + 1
		}
		if err := s.read(); err != nil {
			return err
		}
	}
	if s.raw, err = openBlock(s.stored[:block.length], s.raw); err != nil {
		return s.damage(number, err.Error())
	}
	s.at, s.stored = number+1, s.stored[block.length:]
	s.entries.reset(s.raw, x.states)
	return nil
}

// nextBlock returns the first block, starting at from, that can contain one of the sorted hashes, and the hashes that are
// not below that block. It returns no hashes if there is no such block.
func (x *segmentIndex) nextBlock(from int, hashes []uint64) (int, []uint64) {
	for len(hashes) > 0 {
		from += sort.Search(len(x.blocks)-from, func(i int) bool { return x.blocks[from+i].last >= hashes[0] })
		if from == len(x.blocks) {
			break
		}
		if hashes = skipBelow(hashes, x.blocks[from].first); len(hashes) > 0 && hashes[0] <= x.blocks[from].last {
			return from, hashes
		}
	}
	return from, nil
}

func skipBelow(hashes []uint64, least uint64) []uint64 {
	for len(hashes) > 0 && hashes[0] < least {
		hashes = hashes[1:]
	}
	return hashes
}
