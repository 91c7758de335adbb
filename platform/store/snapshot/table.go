package snapshot

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

// Table reads one single-valued state of an operator at one checkpoint, by key. Segments are immutable, so the tables of
// successive checkpoints share the indexes and cached blocks of the segments that they have in common: opening the next
// table reads only the new segments. A Table is safe for concurrent use.
type Table struct {
	*Reader
	state string
	meta  Meta
	cache *LookupCache
}

// TableOptions configures OpenTable.
type TableOptions struct {
	Store           blob.Store
	Cache           *LookupCache
	Operator, State string
	// Previous is a table with the same State that can have segments in common with the new one, or nil.
	Previous *Table
}

// OpenTable opens a state at a checkpoint. The table is empty if the checkpoint does not contain the operator.
func OpenTable(ctx context.Context, m *Manifest, o TableOptions) (*Table, error) {
	known := map[segmentID]*segmentIndex{}
	if o.Previous != nil {
		known = o.Previous.indexes()
	}
	r, err := openReader(ctx, o.Store, m, o.Operator, AllGroups(), known)
	if err != nil {
		return nil, err
	}
	return &Table{Reader: r, state: o.State, meta: m.Meta, cache: o.Cache}, nil
}

// segmentID identifies a segment wherever its bytes are stored.
type segmentID struct {
	object string
	offset int64
}

func (s *SegmentRef) id() segmentID { return segmentID{s.Object, s.Offset} }

func (t *Table) indexes() map[segmentID]*segmentIndex {
	out := map[segmentID]*segmentIndex{}
	for _, u := range t.units {
		for _, s := range u.live {
			out[s.id()] = s.index
		}
	}
	return out
}

// Evict removes the cached blocks of the segments that none of the other tables uses. The table remains readable.
func (t *Table) Evict(others ...*Table) {
	unused := t.indexes()
	for _, other := range others {
		for id := range other.indexes() {
			delete(unused, id)
		}
	}
	for _, index := range unused {
		t.cache.evict(index)
	}
}

// segmentsAt returns the live segments of a key group, oldest first, and the last group that has the same ones.
func (t *Table) segmentsAt(group uint16) (live []*openSegment, last uint16) {
	for i := range t.units {
		switch u := &t.units[i]; {
		case group < u.groups.First:
			return nil, u.groups.First - 1
		case group <= u.groups.Last:
			return u.live, u.groups.Last
		}
	}
	return nil, MaxGroup
}

// Get returns the entry of a key. The caller must not modify its slices.
func (t *Table) Get(ctx context.Context, hash uint64, key []byte) (e state.Entry, found bool, err error) {
	live, _ := t.segmentsAt(uint16(hash >> (64 - GroupBits)))
	for i, s := range slices.Backward(live) {
		// Most keys that reach the oldest segment are in it, so its filters would only displace other cached blocks.
		if e, found, err = t.find(ctx, s, hash, key, i > 0); err != nil {
			return e, false, fmt.Errorf("cannot read operator %s from checkpoint %d: %w", t.operator, t.checkpoint, err)
		}
		if found {
			e.State = t.state
			return e, !e.Tombstone, nil
		}
	}
	return e, false, nil
}

// find returns the entry or tombstone of a key in one segment.
func (t *Table) find(ctx context.Context, s *openSegment, hash uint64, key []byte, useFilter bool) (e state.Entry, found bool, err error) {
	if useFilter {
		if absent, err := t.excludes(ctx, s, hash); absent || err != nil {
			return e, false, err
		}
	}
	begin, end := s.index.span(hash, hash)
	for number := begin; number < end && !found; number++ {
		if s.index.blocks[number].entries == 0 {
			continue // a filter
		}
		b, err := t.block(ctx, s, number)
		if err != nil {
			return e, false, err
		}
		e, found = b.find(hash, key)
	}
	return e, found, nil
}

func (t *Table) block(ctx context.Context, s *openSegment, number int) (*lookupBlock, error) {
	if b := t.cache.get(s.index, number); b != nil {
		return b, nil
	}
	stream := blockStream{ctx: ctx, reader: t.Reader, segment: s, at: number, to: number + 1}
	if err := stream.read(); err != nil {
		return nil, err
	}
	raw, err := openBlock(stream.stored, nil)
	if err != nil {
		return nil, stream.damage(number, err.Error())
	}
	b, err := newLookupBlock(raw, s.index.states, t.state)
	if err != nil {
		return nil, stream.damage(number, err.Error())
	}
	t.cache.put(s.index, number, b)
	return b, nil
}

// ChangedKeys visits, in the order of their hashes, every key whose entry can differ between old and t. Some of them may
// be unchanged. A key is valid until visit returns.
func (t *Table) ChangedKeys(ctx context.Context, old *Table, visit func(hash uint64, key []byte) error) error {
	for group := uint16(0); group <= MaxGroup; {
		before, lastBefore := old.segmentsAt(group)
		after, lastAfter := t.segmentsAt(group)
		groups := Groups{group, min(lastBefore, lastAfter)}
		first, last := groups.Hashes()
		var streams []*blockStream
		for _, s := range t.differing(old, before, after) {
			begin, end := s.index.span(first, last)
			streams = append(streams, &blockStream{ctx: ctx, reader: t.Reader, segment: s, first: first, last: last, at: begin, to: end})
		}
		err := mergeStreams(streams, func(e *state.Entry) error {
			if e.State != t.state {
				return nil
			}
			return visit(e.Hash, e.Key)
		})
		if err != nil {
			return fmt.Errorf("cannot compare checkpoints %d and %d of operator %s: %w", old.checkpoint, t.checkpoint, t.operator, err)
		}
		group = groups.Last + 1
	}
	return nil
}

// differing selects the segments that contain all changed keys of a key-group range.
func (t *Table) differing(old *Table, before, after []*openSegment) []*openSegment {
	// Within an attempt, a compacted segment that is not newer than the old checkpoint contains no change. If every segment
	// is newer, a full compaction may have dropped tombstones.
	if t.meta.Pipeline == old.meta.Pipeline && t.meta.Attempt == old.meta.Attempt && t.checkpoint >= old.checkpoint {
		newer := slices.DeleteFunc(slices.Clone(after), func(s *openSegment) bool { return s.Checkpoint <= old.checkpoint })
		if len(newer) < len(after) {
			return newer
		}
	}
	common := 0
	for common < min(len(before), len(after)) && before[common].same(after[common].Extent) {
		common++
	}
	return slices.Concat(before[common:], after[common:])
}
