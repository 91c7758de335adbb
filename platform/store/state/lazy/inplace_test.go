package lazy

import (
	"bytes"
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

type oversizedBackend struct{ state.LateLoader }

func (oversizedBackend) Oversized() bool { return true }

func exceedingMemory(in inner) inner {
	return func(t testing.TB, o state.Options) state.LateLoader { return oversizedBackend{in(t, o)} }
}

type delayedStore struct {
	blob.Store
	latency time.Duration
}

func (s delayedStore) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	time.Sleep(s.latency)
	return s.Store.Get(ctx, name, offset, length)
}

// The state has 64 pieces, which allow 256 hashes or 128 ms.
func TestStateThatExceedsMemoryIsLoadedOnlyIfThatIsCheaper(t *testing.T) {
	entries := large(3000)
	expiring := []state.Descriptor{{Name: "v", Form: state.Single, TTLMs: 1000, TTLOn: state.TTLOnWrite}}
	for name, c := range map[string]struct {
		in           inner
		states       []state.Descriptor
		latency      time.Duration
		used, loaded int
	}{
		"few keys":       {exceedingMemory(inArena), worldStates, 0, 256, 256},
		"many keys":      {exceedingMemory(inArena), worldStates, 0, 257, 3000},
		"short wait":     {exceedingMemory(inArena), worldStates, 30 * time.Millisecond, 4, 4},
		"long wait":      {exceedingMemory(inArena), worldStates, 30 * time.Millisecond, 5, 3000},
		"TTL":            {exceedingMemory(inArena), expiring, 0, 1, 3000},
		"fits in memory": {inArena, worldStates, 0, 1, 3000},
	} {
		synctest.Test(t, func(t *testing.T) {
			store, m := filed(t, [][]state.Entry{entries}, none)
			b := openedIn(t, c.in, state.Options{Descriptors: c.states}, Options{Store: delayedStore{store, c.latency}, Manifest: m}, 64)
			defer b.Close()
			for _, e := range entries[:c.used] {
				if v, _ := get(b, e.Key); !bytes.Equal(v, e.Value) {
					t.Fatalf("%s: key %s has a wrong value", name, e.Key)
				}
			}
			for b.Step(time.Second) {
				time.Sleep(time.Millisecond)
			}
			if got := b.Stats().Keys; got != c.loaded {
				t.Errorf("%s: %d keys were loaded, want %d", name, got, c.loaded)
			}
		})
	}
}
