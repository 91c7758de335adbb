package lazy

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

func TestFiltersStayWithinTheirShareOfMemory(t *testing.T) {
	entries, store := large(3000), memblob.New(memblob.Options{})
	part, err := snapshot.WritePart(t.Context(), store, snapshot.PartID{Pipeline: "p", Checkpoint: 1, Attempt: 1, Worker: "w", Filters: true},
		[]snapshot.OperatorSnapshot{{Operator: "op", Groups: snapshot.AllGroups(), Keyed: entries}})
	must(t, err)
	m, err := snapshot.BuildManifest(nil, snapshot.Meta{Pipeline: "p", Checkpoint: 1, Attempt: 1}, []*snapshot.Part{part})
	must(t, err)
	// The filter has a header of 9 bytes and 601 words.
	for limit, want := range map[int64]int64{1 << 20: 9 + 601*8, 100 << 10: 0} {
		account := memory.NewRoot(limit)
		b := openedIn(t, exceedingMemory(inArena), state.Options{Descriptors: worldStates}, Options{Store: store, Manifest: m, Memory: account}, 64)
		if v, _ := get(b, entries[7].Key); !bytes.Equal(v, entries[7].Value) {
			t.Errorf("limit %d: wrong value", limit)
		}
		used := account.Used()
		must(t, b.Close())
		if used != want || account.Used() != 0 {
			t.Errorf("limit %d: reserved %d bytes, want %d; %d remain after Close", limit, used, want, account.Used())
		}
	}
}
