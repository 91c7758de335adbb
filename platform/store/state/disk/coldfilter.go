package disk

import "github.com/weirstream/weir/platform/store/snapshot"

// A coldFilter is dropped if fewer than one in minNewShare of trialLookups consecutive lookups are for new keys.
const (
	trialLookups = 1 << 17
	minNewShare  = 16
)

const (
	filterShare = 4 // a coldFilter takes at most this part of the tier's size
	maxPending  = 256
)

// coldFilter contains the hash of every key that was loaded or evicted. Any other key that is missing from the tier is new.
// A new key then costs one probe, instead of one per segment and a read for each false positive.
//
// The filter cannot be rebuilt without reading all state, so it serves a backend from its start until it is full or
// useless. A backend that is restored in place has none.
type coldFilter struct {
	hashes  *snapshot.HashFilter // nil until the first key is added
	dropped bool
	pending []uint64 // are added together, before the next probe
	probed  []uint64

	lookups, skipped int // of the current trial
}

func (f *coldFilter) drop() {
	if f.hashes != nil {
		f.hashes.Close()
	}
	f.hashes, f.dropped = nil, true
}

// markCold records that a key can be in the tree without being in the tier.
func (b *Backend) markCold(hash uint64) {
	f := &b.filter
	if f.hashes == nil && !f.dropped {
		// The operators of a pipeline move to disk one after the other, so the first leaves room for another.
		f.hashes = b.store.cache.NewHashFilter(b.limit()/filterShare, max(int(b.store.open.Load()), 2))
		f.dropped = f.hashes == nil
	}
	if f.hashes == nil {
		return
	}
	if f.pending = append(f.pending, hash); len(f.pending) == maxPending {
		f.addPending()
	}
}

func (f *coldFilter) addPending() {
	f.hashes.Add(f.pending)
	f.pending = f.pending[:0]
}

// skipNew removes the misses whose keys are certainly new, in place.
func (f *coldFilter) skipNew(misses []miss) []miss {
	if f.dropped {
		return misses
	}
	if f.hashes == nil {
		return misses[:0]
	}
	f.addPending()
	f.probed = f.probed[:0]
	for i := range misses {
		f.probed = append(f.probed, misses[i].hash)
	}
	f.hashes.Prefetch(f.probed)
	rest := misses[:0]
	for i := range misses {
		if f.hashes.MayContain(misses[i].hash) {
			rest = append(rest, misses[i])
		}
	}
	if f.lookups, f.skipped = f.lookups+len(misses), f.skipped+len(misses)-len(rest); f.lookups >= trialLookups {
		if f.skipped < f.lookups/minNewShare {
			f.drop()
		}
		f.lookups, f.skipped = 0, 0
	}
	if f.hashes != nil && f.hashes.Full() {
		f.drop()
	}
	return rest
}
