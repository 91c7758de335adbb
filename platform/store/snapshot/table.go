package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"math"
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
}

// TableOptions configures OpenTable.
type TableOptions struct {
	Store           blob.Store
	Cache           *Cache
	Operator, State string
	// Previous is a table with the same State that can have segments in common with the new one, or nil.
	Previous *Table
}

// OpenTable opens a state at a checkpoint. The table is empty if the checkpoint does not contain the operator.
func OpenTable(ctx context.Context, m *Manifest, o TableOptions) (*Table, error) {
	options := ReaderOptions{Store: o.Store, Operator: o.Operator, Groups: AllGroups(), Cache: o.Cache}
	if o.Previous != nil {
		options.Previous = o.Previous.Reader
	}
	r, err := NewReader(ctx, m, options)
	if err != nil {
		return nil, err
	}
	return &Table{Reader: r, state: o.State, meta: m.Meta}, nil
}

// segmentID identifies a segment wherever its bytes are stored.
type segmentID struct {
	object string
	offset int64
}

func (s *SegmentRef) id() segmentID { return segmentID{s.Object, s.Offset} }

// Evict removes the cached blocks of the segments that none of the other tables uses. The table remains readable.
func (t *Table) Evict(others ...*Table) {
	unused := t.byID()
	for _, other := range others {
		for _, s := range other.segments {
			delete(unused, s.id())
		}
	}
	for _, s := range unused {
		s.cache.evict(s.index)
	}
}

// Get returns the entry of a key, whose Key is the argument. The caller must not modify its value.
func (t *Table) Get(ctx context.Context, hash uint64, key []byte) (e state.Entry, found bool, err error) {
	it := pooledIterator(ctx, t.stack, IteratorOptions{CachePages: true})
	defer iterators.Put(it)
	e = state.Entry{Hash: hash, State: t.state, Key: key}
	stored := it.Get(&e)
	if stored == nil {
		return state.Entry{}, false, t.wrap(it.Err())
	}
	e.Value, e.Expires = stored.Value, stored.Expires
	return e, true, nil
}

// ChangedKeys visits, in the order of their hashes, every key whose entry can differ between old and t. Some of them may
// be unchanged. A key is valid until visit returns.
func (t *Table) ChangedKeys(ctx context.Context, old *Table, visit func(hash uint64, key []byte) error) error {
	var changed Stack
	for group := uint16(0); group <= MaxGroup; {
		before, after := old.stack.unitOf(group), t.stack.unitOf(group)
		groups := Groups{group, min(before.groups.Last, after.groups.Last)}
		changed.units = append(changed.units, stackUnit{groups, t.differing(old, before.live, after.live)})
		group = groups.Last + 1
	}
	it := pooledIterator(ctx, changed, IteratorOptions{ReadAhead: maxReadBytes, Tombstones: true})
	defer iterators.Put(it)
	var err error
	for e := it.SeekGE(&state.Entry{}, math.MaxUint64); e != nil && err == nil; e = it.Next() {
		if e.State == t.state {
			err = visit(e.Hash, e.Key)
		}
	}
	if err = cmp.Or(err, it.Err()); err != nil {
		return fmt.Errorf("cannot compare checkpoints %d and %d of operator %s: %w", old.checkpoint, t.checkpoint, t.operator, err)
	}
	return nil
}

// differing selects the segments that contain all changed keys of a key-group range.
func (t *Table) differing(old *Table, before, after []*Segment) []*Segment {
	// Within an attempt, a compacted segment that is not newer than the old checkpoint contains no change. If every segment
	// is newer, a full compaction may have dropped tombstones.
	if t.meta.Pipeline == old.meta.Pipeline && t.meta.Attempt == old.meta.Attempt && t.checkpoint >= old.checkpoint {
		newer := slices.DeleteFunc(slices.Clone(after), func(s *Segment) bool { return s.Checkpoint <= old.checkpoint })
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
