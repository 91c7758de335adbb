package disk

import (
	"iter"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// Walk visits keys in the order of their hashes, which is that of the files. It finds keys only in the LSM, so it waits
// until the generations below Place.Since are merged. From then on, every key that stays live has a row.
func (b *Backend) Walk(from state.Place, visit func(state.Slot) bool) state.Place {
	b.endLoad()
	if from.Since == 0 {
		from.Since = uint64(b.hot.Generation())
		if b.hot.Changes() > 0 {
			from.Since++
		}
	}
	from.Since = max(from.Since, b.paged.walkSince)
	if uint64(b.hot.Generation()) < from.Since && b.unmerged < maxUnmerged {
		b.spill()
	}
	if b.settle(noWait); uint64(b.below)+1 < from.Since {
		b.deferral.end()
		return from
	}
	keys, next := b.keysFrom(from.At)
	next.Since = from.Since
	more := true
	for _, k := range keys {
		_, hash := b.hot.Key(k.slot)
		if !more && hash >= next.At {
			next.End = false
			break
		}
		if b.hot.IsLive(k.slot) && !visit(k.slot) && more {
			more = false
			if hash < math.MaxUint64 { // else these are the last
				next.At = hash + 1
			}
		}
	}
	b.evictWalked(keys)
	return next
}

type walked struct {
	slot    state.Slot
	brought bool // to memory, for the walk
}

func (b *Backend) evictWalked(keys []walked) {
	before := b.hot.Stats()
	for _, k := range keys {
		if k.brought {
			b.hot.EvictNow(k.slot, b.going)
		}
	}
	b.toCold(before)
}

// keysAtOnce is how many keys a scan of all keys reads into the tier at a time.
const keysAtOnce = 256

// keysFrom reads the next stored keys from a hash on into the tier. It returns them, and the place after them.
func (b *Backend) keysFrom(hash uint64) (keys []walked, next state.Place) {
	it := b.tree.NewIterator(snapshot.IteratorOptions{})
	defer it.Release()
	next.End = true
	first := 0 // of the keys with the same hash
	for e := it.SeekGE(&state.Entry{Hash: hash}, math.MaxUint64); e != nil; e = it.NextCollection() {
		if e.Hash != hash {
			if len(keys) >= keysAtOnce { // only between hashes, because the entries of their keys are interleaved
				next = state.Place{At: e.Hash}
				break
			}
			hash, first = e.Hash, len(keys)
		}
		brought := !b.hot.Has(e.Key, e.Hash)
		slot := b.hot.Slot(e.Key, e.Hash)
		if !slices.ContainsFunc(keys[first:], func(k walked) bool { return k.slot == slot }) { // by another state
			keys = append(keys, walked{slot, brought})
		}
	}
	b.check(it.Err())
	b.fill(nil)
	return keys, next
}

// Keys yields every live key. The slot of a key that was not in memory stays valid only for a few hundred further keys.
func (b *Backend) Keys() iter.Seq[state.Slot] {
	return func(yield func(state.Slot) bool) {
		b.endLoad()
		for s := range b.hot.Keys() {
			if !yield(s) {
				return
			}
		}
		for next, more := (state.Place{}), true; more && !next.End; {
			var keys []walked
			keys, next = b.keysFrom(next.At)
			for _, k := range keys {
				more = more && (!k.brought || !b.hot.IsLive(k.slot) || yield(k.slot))
			}
			b.evictWalked(keys)
		}
	}
}
