package disk

import (
	"bytes"
	"math"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/state"
)

// expiryWalk scans the stored entries repeatedly, so that expired entries are deleted even if they are never read.
type expiryWalk struct {
	iter *lsm.Iterator
	pace state.Pace
	gone int // keys that left the tier since the last Advance
	// seen and lastSeen count the rows of the current and the previous round. A key can have any number of rows.
	seen, lastSeen int
}

// lapsedAtOnce limits the keys with expired entries that one Advance loads into memory. The limit rises to twice the
// number of keys that were evicted since the last Advance, if that is higher.
const lapsedAtOnce = 512

// next returns the next entry, or nil at the end of a round.
func (w *expiryWalk) next() *state.Entry {
	switch {
	case w.seen == 0:
		return w.iter.SeekGE(&state.Entry{}, math.MaxUint64)
	case w.iter.Stale():
		return w.iter.Resume()
	}
	return w.iter.Next()
}

// expireCold loads keys with expired entries into the tier, and deletes those entries like any other change.
func (b *Backend) expireCold() {
	w := &b.expiry
	gone := w.gone
	w.gone = 0
	if b.shortestLife() == 0 || b.tree.Bytes() == 0 || b.cold == (sizes{}) && !b.estimated {
		w.iter.Release()
		return
	}
	var entries []expiredEntry
	slots := b.lapsed[:0]
	rows := max(b.cold.keys, w.seen, w.lastSeen, lapsedAtOnce)
	for left := w.pace.Steps(b.clock, b.shortestLife(), rows, gone); left > 0; left-- {
		if len(slots)+len(entries) >= max(lapsedAtOnce, 2*gone) {
			w.pace.PutBack(left)
			break
		}
		e := w.next()
		if e == nil {
			b.check(w.iter.Err())
			w.seen, w.lastSeen = 0, w.seen
			break
		}
		w.seen++
		if d := b.stateNamed(e.State); d != nil && d.ttlMicros > 0 && d.expiry(e, b.restoredAt) <= b.clock {
			if !b.hot.Has(e.Key, e.Hash) {
				slots = append(slots, b.hot.Slot(e.Key, e.Hash))
			}
			if d.paged {
				entries = append(entries, expiredEntry{b.hot.Slot(e.Key, e.Hash), d.id, bytes.Clone(e.Sub)})
			}
		}
	}
	b.lapsed = slots
	b.fill(nil)
	for _, s := range slots {
		b.hot.ExpireSlot(s)
	}
	for _, e := range entries {
		if c, ok := b.hot.Collection(e.slot, e.id).(*collection); ok {
			c.expire(e.key)
		}
	}
}

// expiredEntry is an entry that was found expired on disk, and may belong to a collection.
type expiredEntry struct {
	slot state.Slot
	id   state.ID
	key  []byte
}

// Behind reports whether more entries may have expired than one Advance deletes.
func (b *Backend) Behind() bool { return b.hot.Behind() || b.expiry.pace.Behind() }
