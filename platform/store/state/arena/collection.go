package arena

import (
	"iter"

	"github.com/weirstream/weir/platform/store/state"
)

// Collection stores the entries of one key and state on behalf of a tier, which forwards all access to it. The slices
// that it returns are never overwritten.
type Collection interface {
	Get(key []byte) ([]byte, bool)
	Put(key, value []byte)
	Delete(key []byte)
	Clear()
	// NextIndex returns the key of the next entry of a list.
	NextIndex() uint64
	// Page visits up to limit unexpired entries after a key, or from the first one for nil.
	Page(after []byte, limit int, visit func(key, value []byte, expires int64))
}

type collectionID struct {
	slot state.Slot
	id   state.ID
}

const (
	// collectionBytes is about how much heap an attached collection takes.
	collectionBytes = 384
	// collectionPage is the number of entries that an iterator reads from a collection at a time.
	collectionPage = 16
)

// Attach assigns a state of a fresh slot to a collection, until the key is evicted or Detach is called.
func (t Tier) Attach(s state.Slot, id state.ID, c Collection) {
	if t.tier.collections == nil {
		t.tier.collections = map[collectionID]Collection{}
	}
	t.tier.collections[collectionID{s, id}] = c
	t.ensureHead(uint32(s), id) // the slot is not empty
	t.slots.at(uint32(s)).flags |= flagFiled
}

// Detach returns a state to the tier. Its collection must be empty, also on disk.
func (t Tier) Detach(s state.Slot, id state.ID) {
	delete(t.tier.collections, collectionID{s, id})
	t.dropHead(uint32(s), t.slots.cell(uint32(s), id))
}

// Pin prevents the eviction of a key until Unpin is called.
func (t Tier) Pin(s state.Slot) { t.slots.at(uint32(s)).flags |= flagPinned }

// Unpin undoes all calls of Pin for a key.
func (t Tier) Unpin(s state.Slot) { t.slots.at(uint32(s)).flags &^= flagPinned }

// Collection returns the collection that is attached to a state of a slot, or nil.
func (b *Backend) Collection(s state.Slot, id state.ID) Collection {
	if b.tier == nil {
		return nil
	}
	return b.tier.collections[collectionID{s, id}]
}

// entriesOf yields the Sub, Value and Expires of a collection's entries after a key.
func entriesOf(c Collection, after []byte) iter.Seq[state.Entry] {
	return func(yield func(state.Entry) bool) {
		var page []state.Entry
		for last := after; ; last = page[collectionPage-1].Sub {
			page = page[:0]
			c.Page(last, collectionPage, func(key, value []byte, expires int64) {
				page = append(page, state.Entry{Sub: key, Value: value, Expires: expires})
			})
			for _, e := range page {
				if !yield(e) {
					return
				}
			}
			if len(page) < collectionPage {
				return
			}
		}
	}
}

func appendPage(page []state.Element, c Collection, after []byte, limit int) []state.Element {
	c.Page(after, limit, func(key, value []byte, _ int64) { page = append(page, state.Element{Key: key, Value: value}) })
	return page
}
