package disk

import (
	"encoding/binary"
	"testing"

	"github.com/weirstream/weir/platform/store/state"
)

func TestNewKeysSkipTheTreeUntilTheFilterIsFull(t *testing.T) {
	const tierBytes, capacity = 64 << 10, 64 << 10 / filterShare * 8 / 5
	b := open(t, testStore(t, tierBytes), state.Options{Descriptors: []state.Descriptor{{Name: "v", Form: state.Single}}})
	defer func() { check(b.Close()) }()
	keys := 0
	grow := func(to int) {
		for ; keys < to; keys++ {
			check(b.Put(slotOf(b, keys), 0, binary.AppendUvarint(nil, uint64(keys))))
			b.Advance(1)
		}
	}
	verify := func() {
		for n := 0; n < keys; n += 7 {
			v, _ := b.Get(slotOf(b, n), 0)
			if got, length := binary.Uvarint(v); length <= 0 || got != uint64(n) {
				t.Fatalf("key %d of %d has the value %x", n, keys, v)
			}
			b.Advance(1)
		}
	}
	grow(capacity / 2)
	if f := b.filter; f.lookups < keys*9/10 || f.skipped < f.lookups*95/100 {
		t.Errorf("%d new keys caused %d probes, of which %d avoided a lookup", keys, f.lookups, f.skipped)
	}
	verify()
	if grow(capacity * 3 / 2); !b.filter.dropped {
		t.Errorf("the filter is still used with %d keys", keys)
	}
	verify()
}
