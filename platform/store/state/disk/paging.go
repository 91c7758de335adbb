package disk

import (
	"bytes"
	"iter"
	"math"
	"slices"

	"github.com/tidwall/btree"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// A collection stays on disk if it exceeds its part of 1/fillShare of the tier, which the cache misses of a batch
	// divide among themselves. That part is between minPagedBytes and maxPagedBytes.
	fillShare     = 8
	minPagedBytes = 16 << 10
	maxPagedBytes = 256 << 10
	// Buffered changes of collections are spilled when they exceed 1/bufferShare of the tier.
	bufferShare = 4
	// bufferedChangeBytes is the memory of a buffered change beyond its key and value.
	bufferedChangeBytes = 112
	slabBytes           = 32 << 10
)

// paging is what the collections of a backend share.
type paging struct {
	changed  []*collection
	buffered int64 // bytes
	expired  uint64
	// walkSince is the lowest Place.Since at which a walk finds every key. When a collection loses its last row, the
	// rest of its key's state may be only in the tier.
	walkSince uint64

	iter *lsm.Iterator
	slab []byte
	// last is the most recent lookup in the LSM.
	last struct {
		of  *collection
		key []byte
		version
	}
}

// keep returns a copy that is never nil.
func (p *paging) keep(b []byte) []byte {
	if len(b) > slabBytes/4 {
		return bytes.Clone(b)
	}
	if len(b) >= cap(p.slab)-len(p.slab) {
		p.slab = make([]byte, 0, slabBytes)
	}
	p.slab = append(p.slab, b...)
	return slices.Clip(p.slab[len(p.slab)-len(b):])
}

// pagedBytes returns the size above which a collection is not read into the tier.
func (b *Backend) pagedBytes(misses int) int {
	if !slices.ContainsFunc(b.states, func(s stateInfo) bool { return s.paged }) {
		return math.MaxInt / 2
	}
	return int(max(b.store.minPaged, min(maxPagedBytes, b.limit()/fillShare/int64(max(misses, 1)))))
}

// attach leaves a state of a fresh slot on disk.
func (b *Backend) attach(s state.Slot, info *stateInfo) {
	key, hash := b.hot.Key(s)
	b.hot.Attach(s, info.id, &collection{b: b, slot: s, info: info, key: bytes.Clone(key), hash: hash})
}

// spillCollections writes the buffered changes as a run. It waits for that, so that reads have only one buffer to consult.
// The tier has no changes of a state while its collection is attached, so the order relative to the tier's current
// generation does not matter.
func (b *Backend) spillCollections() {
	p := &b.paged
	if len(p.changed) == 0 {
		return
	}
	all := make(collectionChanges, len(p.changed))
	for i, c := range p.changed {
		all[i] = changedCollection{state.Entry{Hash: c.hash, State: c.info.name, Key: c.key}, c.cleared, c.changes}
	}
	slices.SortFunc(all, func(x, y changedCollection) int { return snapshot.Compare(&x.of, &y.of) })
	b.flushNow(all, b.addRun())
	p.last.of = nil
	for _, c := range p.changed {
		c.changes, c.cleared = nil, false
		b.hot.Unpin(c.slot)
		if c.shrunk && c.empty() {
			b.hot.Detach(c.slot, c.info.id)
			p.walkSince = uint64(b.hot.Generation()) + 1
		}
		c.shrunk = false
	}
	p.changed, p.buffered = nil, 0
}

// collectionChanges is a state.Frozen of buffered changes, in the order of segments.
type collectionChanges []changedCollection

type changedCollection struct {
	of      state.Entry // the hash, state and key
	cleared bool
	changes *btree.Map[string, version]
}

func (all collectionChanges) Entries() iter.Seq[state.Entry] {
	return func(yield func(state.Entry) bool) {
		sub, more := make([]byte, 0, 64), true // not nil, because an entry can have an empty key
		for _, c := range all {
			e := c.of
			if e.Tombstone = true; c.cleared && !yield(e) {
				return
			}
			c.changes.Scan(func(key string, v version) bool {
				sub = append(sub[:0], key...)
				e.Sub, e.Value, e.Expires, e.Tombstone = sub, v.value, v.expires, !v.exists
				more = yield(e)
				return more
			})
			if !more {
				return
			}
		}
	}
}

func (all collectionChanges) Len() (n int) {
	for _, c := range all {
		n += 1 + c.changes.Len()
	}
	return n
}

func (collectionChanges) Release() {}
