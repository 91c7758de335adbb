package disk

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/statetest"
)

func TestCollectionsOnDiskMatchTheModel(t *testing.T) {
	s := testStore(t, 4<<10)
	s.minPaged = 0
	var all []*Backend
	statetest.RunHistories(t, func(t *testing.T, o state.Options) state.Backend {
		o.Descriptors = slices.Clone(o.Descriptors)
		for i := range o.Descriptors {
			o.Descriptors[i].Paged = true
		}
		all = append(all, open(t, s, o))
		return all[len(all)-1]
	}, 2)
	if !slices.ContainsFunc(all, func(b *Backend) bool { return b.paged.slab != nil }) {
		t.Error("no collection stayed on disk")
	}
}

func hotKey(b *Backend) state.Slot {
	return b.Resolve(state.Keys{Bytes: []byte("hot"), Offsets: []int32{0, 3}}, []uint64{7}, nil)[0]
}

const (
	hotEntries    = 20_000
	hotValueBytes = 500
	hotTierBytes  = 1 << 20
	hotStateBytes = int64(len("hot") + hotEntries*(8+hotValueBytes))
)

// hotList returns a backend with one list that is ten times larger than the tier. Each value starts with its index.
func hotList(t *testing.T, d state.Descriptor) *Backend {
	t.Helper()
	d.Name, d.Form, d.Paged = "list", state.Entries, true
	b := open(t, testStore(t, hotTierBytes), state.Options{Descriptors: []state.Descriptor{d}})
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	value := make([]byte, hotValueBytes)
	for i := range uint64(hotEntries) {
		if i%100 == 0 {
			b.Advance(1)
		}
		binary.BigEndian.PutUint64(value, i)
		if err := b.AppendEntry(hotKey(b), 0, value); err != nil {
			t.Fatal(err)
		}
		if used := b.usedBytes() + b.paged.buffered; used > 2*hotTierBytes {
			t.Fatalf("%d bytes are in memory after %d entries", used, i)
		}
	}
	return b
}

// checkHotList checks that the list consists of the entries from first on.
func checkHotList(t *testing.T, b *Backend, first uint64) {
	t.Helper()
	next := first
	for key, value := range b.Scan(hotKey(b), 0, nil) {
		if binary.BigEndian.Uint64(key) != next || binary.BigEndian.Uint64(value) != next {
			t.Fatalf("entry %d has the key %x and a value that starts with %x", next, key, value[:8])
		}
		next++
	}
	want := hotStateBytes - int64(first)*(8+hotValueBytes)
	if stats := b.Stats(); next != hotEntries || stats.Keys != 1 || stats.StateBytes != want || b.usedBytes() > hotTierBytes {
		t.Fatalf("the list ends at %d, with %+v and %d bytes in memory; want %d bytes of state", next, stats, b.usedBytes(), want)
	}
}

// restoreInto takes a checkpoint of b and loads it.
func restoreInto(t *testing.T, restored, b *Backend) {
	t.Helper()
	frozen := b.Freeze()
	defer frozen.Release()
	for e := range frozen.Entries() {
		if err := restored.Load(e); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAListLargerThanMemoryIsRestoredAndCleared(t *testing.T) {
	b := hotList(t, state.Descriptor{})
	checkHotList(t, b, 0)
	restored := open(t, b.store, state.Options{Descriptors: []state.Descriptor{{Name: "list", Form: state.Entries, Paged: true}}})
	defer restored.Close()
	restoreInto(t, restored, b)

	const removed = 5000
	for range removed {
		s := hotKey(b)
		b.DeleteEntry(s, 0, state.ScanPage(b, s, 0, nil, 1, nil)[0].Key)
	}
	checkHotList(t, b, removed)
	restoreInto(t, restored, b)
	checkHotList(t, restored, removed)

	b.Clear(hotKey(b), 0)
	b.Freeze().Release()
	b.Advance(1)
	if stats := b.Stats(); stats.Keys != 0 || stats.StateBytes != 0 {
		t.Errorf("a cleared list left %+v", stats)
	}
}

func TestUnreadEntriesOfALargeCollectionExpire(t *testing.T) {
	const life = 1_000_000
	b := hotList(t, state.Descriptor{TTLMs: life / 1000, TTLOn: state.TTLOnWrite})
	for clock := int64(2 * life); b.Stats().Keys > 0; clock += life {
		if clock > 1000*life {
			t.Fatalf("%+v remain", b.Stats())
		}
		b.Advance(clock)
		b.Freeze().Release()
	}
	if stats := b.Stats(); stats.StateBytes != 0 || stats.Expired != hotEntries {
		t.Errorf("got %+v, want %d expired entries", stats, hotEntries)
	}
}
