package disk

import (
	"bytes"

	"github.com/weirstream/weir/platform/store/state"
)

// fill reads the stored entries of all new slots into the tier, and returns the number of those slots. The filter is
// nil if their keys are known to be stored.
func (b *Backend) fill(filter *coldFilter) int {
	b.filling = append(b.filling[:0], b.hot.Fresh()...)
	n := len(b.filling)
	if n > 0 && b.tree.Bytes() > 0 {
		only := b.onlyState()
		b.missing = b.missing[:0]
		for _, s := range b.filling {
			key, hash := b.hot.Key(s)
			if len(key) == 0 {
				only = nil // miss.key cannot represent it
			}
			b.missing = append(b.missing, miss{hash: hash, slot: s, key: key})
		}
		for i := 0; only == nil && i < n; i++ {
			b.missing[i].key = nil
		}
		if filter != nil {
			b.missing = filter.skipNew(b.missing)
		}
		if !b.fillUnread(b.missing, only) {
			b.lookUp(b.missing, only, b.take)
		}
		b.filling = append(b.filling, b.hot.Fresh()...) // other keys with the same hashes
	}
	for _, s := range b.filling {
		if b.hot.HoldsSomething(s) {
			key, _ := b.hot.Key(s)
			b.cold.keys--
			b.cold.bytes -= int64(len(key))
		}
		b.hot.Filled(s)
	}
	b.filled += n
	return n
}

// take moves an entry into the tier. It skips a key that was there before, because that key may have changed.
func (b *Backend) take(f *found, e state.Entry) {
	s := f.slot
	if known, _ := b.hot.Key(s); !bytes.Equal(known, e.Key) {
		s = b.hot.Slot(e.Key, e.Hash)
	}
	switch {
	case !b.hot.IsFresh(s):
	case f.paged:
		b.attach(s, f.state)
	case f.state.form == 0:
		t, err := state.ParseTimerSub(e.Sub)
		b.check(err)
		if _, found := b.hot.FirstTimer(s, t.Kind); !found {
			b.timersOf(t.Kind).remove(coldTimer{t.Time, e.Hash, t.Name, string(e.Key)})
		}
		b.hot.BringTimer(s, t)
		b.cold.timers--
	default:
		b.check(b.Bring(s, f.state.id, e.Sub, e.Value, e.Expires))
		b.cold.bytes -= int64(len(e.Sub) + len(e.Value))
	}
}
