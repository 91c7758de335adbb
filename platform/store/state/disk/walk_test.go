package disk

import (
	"testing"

	"github.com/weirstream/weir/platform/store/state"
)

// walkToEnd continues a walk, and returns the number of keys that it visits.
func walkToEnd(b *Backend, place state.Place) (visited int) {
	for !place.End {
		place = b.Walk(place, func(state.Slot) bool {
			visited++
			return true
		})
		b.settle(wait)
	}
	return visited
}

func TestAWalkVisitsAKeyWhoseStateMovesFromACollectionToMemory(t *testing.T) {
	const list, value state.ID = 0, 1
	s := testStore(t, hotTierBytes)
	b := open(t, s, state.Options{Descriptors: []state.Descriptor{
		{Name: "list", Form: state.Entries, Paged: true}, {Name: "value", Form: state.Single},
	}})
	defer b.Close()
	restoreInto(t, b, hotList(t, state.Descriptor{}))
	earlier := b.Resolve(state.Keys{Bytes: []byte("cold"), Offsets: []int32{0, 4}}, []uint64{1}, nil)[0]
	if err := b.Put(earlier, value, []byte("v")); err != nil {
		t.Fatal(err)
	}
	var place state.Place
	for place.At == 0 { // stop after the earlier key
		place = b.Walk(place, func(state.Slot) bool { return false })
		b.settle(wait)
	}

	if err := b.Put(hotKey(b), value, []byte("v")); err != nil {
		t.Fatal(err)
	}
	b.Clear(hotKey(b), list)
	b.spillCollections()
	if visited := walkToEnd(b, place); visited != 1 {
		t.Errorf("the rest of the walk visited %d keys, want 1", visited)
	}
}
