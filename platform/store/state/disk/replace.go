package disk

import (
	"github.com/weirstream/weir/platform/store/state"
)

// Of the keys whose values are about to be replaced, one in sampleEvery is read anyway, to estimate how the size of the state
// changes. A batch with fewer than minSample such keys is read completely.
const (
	sampleEvery = 16
	minSample   = 8
)

var _ state.Replacer = (*Backend)(nil)

// ResolveToReplace implements state.Replacer.
func (b *Backend) ResolveToReplace(keys state.Keys, hashes []uint64, out []state.Slot, replacesAll func() bool) []state.Slot {
	b.replacesAll = replacesAll
	out = b.Resolve(keys, hashes, out)
	b.replacesAll = nil
	return out
}

// fillUnread fills most misses with an empty value instead of the stored one, so that the tier records either a new value
// or a deletion. It reports false, and only reorders the misses, if they have to be read. only is the result of onlyState.
func (b *Backend) fillUnread(misses []miss, only *stateInfo) bool {
	if b.replacesAll == nil || only == nil || only.ttlMicros > 0 {
		return false
	}
	sampled := 0
	for i := range misses {
		if misses[i].hash%sampleEvery == 0 {
			misses[sampled], misses[i] = misses[i], misses[sampled]
			sampled++
		}
	}
	if sampled < minSample || !b.replacesAll() {
		return false
	}
	unread, absent, valueBytes, keyBytes := misses[sampled:], sampled, 0, 0
	b.lookUp(misses[:sampled], only, func(f *found, e state.Entry) {
		absent, valueBytes = absent-1, valueBytes+len(e.Value)
		b.take(f, e)
	})
	for i := range unread {
		b.check(b.Bring(unread[i].slot, only.id, nil, nil, 0))
		keyBytes += len(unread[i].key)
	}
	// fill subtracts every key that has a value now, including those that were not stored.
	b.cold.keys += (len(unread)*absent + sampled/2) / sampled
	b.cold.bytes += int64((keyBytes*absent - len(unread)*valueBytes) / sampled)
	b.estimated = true
	return true
}
