package disk

import (
	"math"

	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
)

const (
	// spillShare is how much of its memory a backend lets a generation have
	// before it is spilled.
	spillShare = 3
	// cleanShare is the part of the memory that a generation leaves to other keys if its run can be deferred.
	cleanShare = 4
	// overShare is by how much a tier may be over its limit before the task waits
	// for what is being merged: a fifth.
	overShare = 5
	// evictSlots are looked at in an Advance, and as many more for each key that
	// was brought to memory since the last.
	evictSlots     = 256
	evictPerFilled = 4
	// slackBytes of free cells are never a reason to empty the tier.
	slackBytes = 1 << 20
)

// LimitMemory keeps the tier below its share of the store's memory.
func (b *Backend) LimitMemory(bytes int64) { b.maxBytes = bytes }

// limit returns how much memory the tier may use.
func (b *Backend) limit() int64 { return max(b.store.least, min(b.store.Share(), b.maxBytes)) }

// Full reports whether the tier exceeds its limit, so that Advance would evict keys.
func (b *Backend) Full() bool { return b.usedBytes() > b.limit() }

// shrink empties the tier if much of its memory consists of free cells, which happens when its limit falls or its
// values change size.
func (b *Backend) shrink(limit int64) {
	if b.hot.Footprint() <= max(limit, b.usedBytes())/2*3+slackBytes {
		return
	}
	b.spillCollections()
	b.spill()
	for b.unmerged > 0 {
		b.settle(wait)
	}
	b.toCold(b.hot.EvictAll(b.going))
}

// makeRoom keeps the tier within its share of memory.
func (b *Backend) makeRoom() {
	limit := b.limit()
	b.shrink(limit)
	filled := b.filled
	b.filled = 0
	if b.usedBytes() <= limit {
		return
	}
	if dirty := b.dirtyBytes(); dirty > b.spillBytes() && b.unmerged < maxUnmerged || b.unmerged == 0 && b.deferral.spillsEarly(dirty, b.spillBytes()) {
		b.spill()
	}
	b.evict(limit, evictSlots+evictPerFilled*filled)
	if b.usedBytes() > limit+limit/overShare {
		b.evictAny(limit)
	}
	for b.usedBytes() > limit+limit/overShare {
		switch {
		case b.unmerged > 0:
		case b.hot.Changes() > 0:
			b.spill()
		case len(b.paged.changed) > 0:
			b.spillCollections()
		default:
			return
		}
		b.awaitMerge()
		b.hot.Advance(b.clock) // gives back what the generation held
		b.evictAny(limit)
	}
}

// evictAny is like evict, but also evicts keys that were used recently.
func (b *Backend) evictAny(limit int64) {
	for range 2 { // the first round clears the marks of recent use
		b.evict(limit, math.MaxInt)
	}
}

func (b *Backend) usedBytes() int64 {
	return b.hot.UsedBytes() + int64(b.hot.Changes())*arena.ChangeBytes
}

// dirtyBytes is about what the present generation holds.
func (b *Backend) dirtyBytes() int64 {
	st := b.hot.Stats()
	return b.hot.UsedBytes()*int64(st.DirtyKeys)/int64(max(1, st.Keys)) + int64(b.hot.Changes())*arena.ChangeBytes
}

// spillBytes returns the size above which a generation is spilled. It is larger if the barrier would avoid the run.
func (b *Backend) spillBytes() int64 {
	if b.deferral.enabled {
		return b.limit() - b.limit()/cleanShare
	}
	return b.limit() / spillShare
}

func (b *Backend) evict(limit int64, slots int) {
	if over := b.usedBytes() - limit; over > 0 {
		before := b.hot.Stats()
		b.hot.Evict(over, slots, b.going)
		b.toCold(before)
	}
}

// toCold moves what left the tier to the disk's account.
func (b *Backend) toCold(before state.Stats) {
	now := b.hot.Stats()
	b.expiry.gone += before.Keys - now.Keys
	b.cold.keys += before.Keys - now.Keys
	b.cold.bytes += before.StateBytes - now.StateBytes
	b.cold.timers += before.Timers - now.Timers
}

// going records a key that leaves the tier, and indexes its earliest timers.
func (b *Backend) going(s state.Slot) {
	key, hash := b.hot.Key(s)
	b.markCold(hash)
	for kind := state.EventTime; kind <= state.ProcessingTime; kind++ {
		if t, any := b.hot.FirstTimer(s, kind); any {
			b.timersOf(kind).add(coldTimer{t.Time, hash, t.Name, string(key)})
		}
	}
}
