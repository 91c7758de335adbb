package pebble

import (
	"bytes"
	"errors"
	"iter"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/platform/store/state"
)

// keysAtOnce is how many keys a scan of all keys brings to memory at a time.
const keysAtOnce = 256

// Keys yields every live key. The slot of one that is not in memory holds only
// for as long as a few hundred others are yielded.
func (b *Backend) Keys() iter.Seq[state.Slot] {
	return func(yield func(state.Slot) bool) {
		b.endLoad()
		for s := range b.hot.Keys() {
			if !yield(s) {
				return
			}
		}
		if b.cold.keys == 0 {
			return
		}
		snapshot := b.db.NewSnapshot()
		more := true
		for from := []byte{tagRow}; from != nil && more; {
			var slots []state.Slot
			var err error
			slots, from, err = b.coldKeys(snapshot, from)
			b.check(err)
			b.fill()
			for _, s := range slots {
				if more = !b.hot.IsLive(s) || yield(s); !more {
					break
				}
			}
			before := b.hot.Stats()
			for _, s := range slots {
				b.hot.EvictNow(s, b.going)
			}
			b.toCold(before)
		}
		b.checkDisk()
		b.check(snapshot.Close())
	}
}

// coldKeys makes slots for the next keys that are not in the tier, and says from
// where to go on; nil: there are no more.
func (b *Backend) coldKeys(s *pebble.Snapshot, from []byte) (slots []state.Slot, next []byte, err error) {
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: []byte{tagRow + 1}})
	if err != nil {
		return nil, nil, err
	}
	var at row
	var last []byte // of the row before: up to its part
	for ok := it.First(); ok; ok = skipRows(it, last) {
		at.parse(it.Key())
		// A hash is not left halfway: rows of its keys stand between each other.
		if len(slots) >= keysAtOnce && !bytes.HasPrefix(it.Key(), last[:prefixBytes]) {
			next = bytes.Clone(it.Key())
			break
		}
		last = appendKey(last[:0], at.hash, at.rank, at.key)
		if !b.hot.Has(at.key, at.hash) {
			slots = append(slots, b.hot.Slot(at.key, at.hash))
		}
	}
	return slots, next, errors.Join(it.Error(), it.Close())
}

// skipRows moves an iterator past the rows of one key and state, which have a prefix in common.
func skipRows(it *pebble.Iterator, prefix []byte) bool {
	const stepsPerSeek = 16
	for range stepsPerSeek {
		if ok := it.Next(); !ok || !bytes.HasPrefix(it.Key(), prefix) {
			return ok
		}
	}
	return it.SeekGE(append(slices.Clip(prefix), partEntry+1))
}

// expiryWalk goes round the rows on disk for ever, so that what nobody reads
// goes away too when it has expired.
type expiryWalk struct {
	iter *pebble.Iterator
	left int // rows with this iterator
	pace state.Pace
	gone int // keys that left the tier since the last Advance
	// seen and lastSeen count the rows of the current and the previous round. A key can have any number of rows.
	seen, lastSeen int
}

// rowsPerIterator is how many rows are looked at with the same iterator, which
// keeps files from being deleted.
const rowsPerIterator = 1 << 16

// lapsedAtOnce is how many keys an Advance brings to memory because something of them
// has expired, unless more than half as many came to the disk since the last.
const lapsedAtOnce = 512

func (w *expiryWalk) close() error {
	if w.iter == nil {
		return nil
	}
	it := w.iter
	w.iter = nil
	return it.Close()
}

// expireCold brings keys to the tier of which something has expired, and takes
// that away, as any other change.
func (b *Backend) expireCold() {
	w := &b.expiry
	gone := w.gone
	w.gone = 0
	if b.cold.keys == 0 && b.cold.bytes == 0 || b.shortestLife() == 0 {
		return
	}
	if w.left <= 0 || w.iter == nil {
		b.check(b.renewWalk())
	}
	var at row
	var entries []expiredEntry
	slots := b.lapsed[:0]
	rows := max(b.cold.keys, w.seen, w.lastSeen, lapsedAtOnce)
	for left := w.pace.Steps(b.clock, b.shortestLife(), rows, gone); left > 0; left-- {
		if len(slots)+len(entries) >= max(lapsedAtOnce, 2*gone) {
			w.pace.PutBack(left)
			break
		}
		w.left--
		if !w.iter.Valid() {
			b.check(w.iter.Error())
			w.left, w.seen, w.lastSeen = 0, 0, w.seen
			break
		}
		w.seen++
		at.parse(w.iter.Key())
		if _, expires := b.value(at.rank, w.iter.Value()); expires != 0 && expires <= b.clock {
			if !b.hot.Has(at.key, at.hash) {
				slots = append(slots, b.hot.Slot(at.key, at.hash))
			}
			if d := &b.states[at.rank]; d.paged {
				entries = append(entries, expiredEntry{b.hot.Slot(at.key, at.hash), d.id, bytes.Clone(at.sub)})
			}
		}
		w.iter.Next()
	}
	b.lapsed = slots
	b.fill()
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

// renewWalk goes on from where the last iterator stood.
func (b *Backend) renewWalk() error {
	w := &b.expiry
	var from []byte
	if w.iter != nil && w.iter.Valid() {
		from = bytes.Clone(w.iter.Key())
	}
	if err := w.close(); err != nil {
		return err
	}
	it, err := b.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tagRow}, UpperBound: []byte{tagRow + 1}})
	if err != nil {
		return err
	}
	w.iter, w.left = it, rowsPerIterator
	if from != nil {
		it.SeekGE(from)
	} else {
		it.First()
	}
	return nil
}

// Behind says that more may have expired than an Advance takes away.
func (b *Backend) Behind() bool { return b.hot.Behind() || b.expiry.pace.Behind() }
