package pebble

import (
	"testing"

	"github.com/weirstream/weir/platform/store/state"
)

func TestAFilterIsRebuiltInStepsWithoutHidingKeys(t *testing.T) {
	const files, keysPerFile = 12, 200
	s := testStore(t, 1<<20)
	s.ingest, s.gather, s.filterRead = 1, 1000, 1
	b := open(t, s, state.Options{Descriptors: []state.Descriptor{{Name: "value", Form: state.Single}}})
	defer b.Close()
	for n := range files * keysPerFile {
		key, hash := keyNumber(n)
		slot := b.Resolve(state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}, []uint64{hash}, nil)[0]
		if err := b.Put(slot, 0, key); err != nil {
			t.Fatal(err)
		}
		if (n+1)%keysPerFile == 0 {
			b.Freeze().Release()
		}
	}
	for b.unmerged > 0 {
		b.settle(wait)
	}
	close(b.merges) // the test replaces the merging goroutine
	b.merging.Wait()
	b.merges, b.inFiles.filtered = make(chan merge), filteredTables{}
	recent := b.newest.now.recent
	if recent < files/2 {
		t.Fatalf("level 0 has only %d files", recent)
	}
	for step := 1; step <= recent; step++ {
		if err := b.renewTables(); err != nil {
			t.Fatal(err)
		}
		if got := b.newest.now.unfiltered; got != recent-step {
			t.Fatalf("step %d leaves %d of %d files unfiltered", step, got, recent)
		}
		for n := range files * keysPerFile {
			key, hash := keyNumber(n)
			r := reader{pagedBytes: 1 << 30}
			if err := r.rowsOf(b.newest.now, 0, hash, key); err != nil || len(r.found) == 0 {
				t.Fatalf("step %d: key %d is not found (error %v)", step, n, err)
			}
		}
	}
}
