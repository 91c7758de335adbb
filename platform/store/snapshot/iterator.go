package snapshot

import (
	"context"
	"slices"
	"sort"
	"sync"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

// Stack lists the live segments of every key group. It is immutable.
type Stack struct {
	units []stackUnit // in order; after With, they cover all key groups
}

type stackUnit struct {
	groups Groups
	live   []*Segment // oldest first
}

func (u *stackUnit) clip(first, last uint64) (from, to uint64) {
	from, to = u.groups.Hashes()
	return max(from, first), min(to, last)
}

// With returns the stack with newer segments, oldest first, that are live in all key groups. It accepts the zero Stack.
func (s Stack) With(newer []*Segment) (out Stack) {
	next := uint16(0)
	for _, u := range s.units {
		if next < u.groups.First {
			out.units = append(out.units, stackUnit{Groups{next, u.groups.First - 1}, newer})
		}
		out.units, next = append(out.units, stackUnit{u.groups, append(slices.Clip(u.live), newer...)}), u.groups.Last+1
	}
	if next <= MaxGroup {
		out.units = append(out.units, stackUnit{Groups{next, MaxGroup}, newer})
	}
	return out
}

func (s Stack) unitOf(group uint16) *stackUnit {
	return &s.units[sort.Search(len(s.units)-1, func(i int) bool { return s.units[i].groups.Last >= group })]
}

// Depth returns the most segments that are live in one key group.
func (s Stack) Depth() (n int) {
	for _, u := range s.units {
		n = max(n, len(u.live))
	}
	return n
}

// IteratorOptions configures an Iterator.
type IteratorOptions struct {
	// ReadAhead is how many bytes of each segment are read at once. With 0, that grows while reads are sequential.
	ReadAhead int64
	// CachePages caches the pages at which searches arrive. The values that Get returns then stay valid.
	CachePages bool
	// Tombstones includes deletions.
	Tombstones bool
	// Concurrent searches all segments at the same time, which pays off if they can be remote.
	Concurrent bool
	// NoWait stops a read that requires the disk or the network; see WouldBlock.
	NoWait bool
	// Batch, unless it is nil, performs the reads of NoWait.
	Batch *blob.Batch
}

// Iterator reads a stack of segments as one. Its methods return nil if there is no entry and after a failure, so check
// Err. An entry is valid until the next call, and must not be modified or passed to that call.
type Iterator struct {
	IteratorOptions
	ctx      context.Context //nolint:containedctx // applies until the next Reset
	stack    Stack
	unit     *stackUnit
	segments []segmentIterator // of unit
	merger   merger
	last     uint64 // the highest hash to return

	exclusions exclusions

	// collection and cleared cache the last argument and result of clearedAge.
	collection Position
	cleared    int
}

// iterators keeps the buffers of short-lived iterators, because allocating a page costs more than reading it.
var iterators = sync.Pool{New: func() any { return new(Iterator) }}

func pooledIterator(ctx context.Context, s Stack, o IteratorOptions) *Iterator {
	it := iterators.Get().(*Iterator)
	it.IteratorOptions = o
	it.Reset(ctx, s)
	return it
}

// Reset sets the stack to read.
func (it *Iterator) Reset(ctx context.Context, s Stack) {
	it.ctx, it.stack, it.unit = ctx, s, nil
	it.exclusions.hashes, it.exclusions.next = it.exclusions.hashes[:0], 0
	it.merger.reset()
	for i := range it.segments {
		it.segments[i].reset(it, nil)
	}
}

// Err returns the failure since the last SeekGE or Get.
func (it *Iterator) Err() error { return it.merger.err }

// enter prepares a search for a hash.
func (it *Iterator) enter(hash uint64) {
	it.merger.reset()
	u := it.stack.unitOf(uint16(hash >> (64 - GroupBits)))
	if u == it.unit {
		return
	}
	it.unit, it.collection.State = u, ""
	it.segments = slices.Grow(it.segments[:0], len(u.live))[:len(u.live)]
	for i, s := range u.live {
		it.segments[i].reset(it, s)
	}
}

// clearedAge returns the oldest segment that can have a live entry at a position.
func (it *Iterator) clearedAge(at *state.Entry) int {
	if at.Sub == nil {
		return 0
	}
	if !SameCollection(at, &it.collection.Entry) {
		head := state.Entry{Hash: at.Hash, State: at.State, Key: at.Key}
		_, age := it.find(&head, 1)
		if it.merger.err != nil {
			return 0
		}
		it.collection.Set(&head)
		it.cleared = age
	}
	return it.cleared
}

// find returns the newest entry or tombstone at a position and its age, which is at least oldest.
func (it *Iterator) find(at *state.Entry, oldest int) (*state.Entry, int) {
	if it.Concurrent { // the searches below then find their pages in memory
		it.seekConcurrently(at, at.Hash, oldest)
	}
	position := it.exclusions.positionOf(at.Hash)
	for age := len(it.segments) - 1; age >= oldest && it.merger.err == nil; age-- {
		if it.exclusions.excludes(age, position) {
			continue
		}
		s := &it.segments[age]
		if s.seek(at, at.Hash, true) && Compare(s.entry(), at) == 0 {
			return s.entry(), age
		}
		it.merger.err = s.err
	}
	return nil, 0
}

// Get returns the live entry at a position. It stops at the newest segment with that entry.
func (it *Iterator) Get(at *state.Entry) *state.Entry {
	it.enter(at.Hash)
	it.last = at.Hash
	if e, _ := it.find(at, it.clearedAge(at)); e != nil && !e.Tombstone {
		return e
	}
	return nil
}

// SeekGE returns the first entry at or after a position. The iteration ends after the hash last. If that is the hash of the
// position, filters exclude most segments.
func (it *Iterator) SeekGE(at *state.Entry, last uint64) *state.Entry {
	it.last = last
	it.position(at)
	return it.Next()
}

func (it *Iterator) position(at *state.Entry) {
	it.enter(at.Hash)
	if it.merger.clearedAge = it.clearedAge(at); it.merger.clearedAge > 0 {
		it.merger.cleared.Set(at)
	}
	_, last := it.unit.clip(at.Hash, it.last)
	if it.Concurrent {
		for age, valid := range it.seekConcurrently(at, last, 0) {
			it.merger.add(&it.segments[age], age, valid)
		}
	} else {
		it.seekInTurn(at, last)
	}
	if last == at.Hash && it.merger.err == nil && !it.CachePages {
		it.countFragments()
	}
}

func (it *Iterator) seekInTurn(at *state.Entry, last uint64) {
	position := it.exclusions.positionOf(at.Hash)
	for age := range it.segments {
		if last == at.Hash && it.exclusions.excludes(age, position) {
			continue
		}
		if it.merger.err == nil || it.NoWait { // the pages of all segments are prefetched together
			s := &it.segments[age]
			it.merger.add(s, age, s.seek(at, last, false))
		}
	}
}

// seekConcurrently seeks in the segments from an age on, and reports for each age whether an entry was found.
func (it *Iterator) seekConcurrently(at *state.Entry, last uint64, oldest int) []bool {
	var own Position // a copy, so that the positions of other searches stay off the heap
	own.Set(at)
	valid := make([]bool, len(it.segments))
	var seeks sync.WaitGroup
	for age := oldest; age < len(valid); age++ {
		seeks.Go(func() { valid[age] = it.segments[age].seek(&own.Entry, last, false) })
	}
	seeks.Wait()
	return valid
}

// Next returns the next entry. It requires a preceding SeekGE.
func (it *Iterator) Next() *state.Entry {
	for {
		if e := it.merger.next(); e != nil {
			if !e.Tombstone || it.Tombstones {
				return e
			}
			continue
		}
		_, end := it.unit.groups.Hashes()
		if it.merger.err != nil || end >= it.last {
			return nil
		}
		it.position(&state.Entry{Hash: end + 1})
	}
}
