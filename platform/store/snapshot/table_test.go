package snapshot

import (
	"fmt"
	"testing"

	"github.com/cespare/xxhash/v2"
)

// Tables return the model's values, and ChangedKeys misses no change, through compactions, restarts with other parallelisms
// and skipped checkpoints.
func TestTablesFollowCheckpoints(t *testing.T) {
	for seed := range uint64(2) {
		w := newWorld(t, seed)
		cache := NewCache(1 << 20)
		var old *Table
		var before map[string]string
		for range 50 {
			w.write(w.r.IntN(100))
			w.checkpoint()
			w.runMerge()
			if w.r.IntN(12) == 0 {
				w.fail()
			}
			if w.committed == nil || w.r.IntN(3) == 0 {
				continue
			}
			table, err := OpenTable(t.Context(), w.committed, TableOptions{Store: w.inner, Cache: cache, Operator: "op", State: "value", Previous: old})
			w.must(err)
			changed := map[string]bool{}
			if old != nil {
				w.must(table.ChangedKeys(t.Context(), old, func(_ uint64, key []byte) error {
					if changed[string(key)] {
						return fmt.Errorf("%s is visited twice", key)
					}
					changed[string(key)] = true
					return nil
				}))
				old.Evict(table)
			}
			for i := range w.keys {
				key := fmt.Appendf(nil, "key-%d", i)
				want, exists := w.barrier[line("value", key, nil)]
				e, found, err := table.Get(t.Context(), xxhash.Sum64(key), key)
				w.must(err)
				if found != exists || found && string(e.Value) != want {
					t.Fatalf("seed %d: %s: found %t with %d bytes, want %t with %d", seed, key, found, len(e.Value), exists, len(want))
				}
				if was, existed := before[line("value", key, nil)]; old != nil && (was != want || existed != exists) && !changed[string(key)] {
					t.Fatalf("seed %d: the change of %s in checkpoint %d is missing", seed, key, table.Checkpoint())
				}
			}
			old, before = table, w.barrier
		}
		if old.Evict(); cache.bytes != 0 {
			t.Errorf("seed %d: %d bytes remain cached", seed, cache.bytes)
		}
		w.close()
	}
}

// The work per checkpoint depends on its changes, not on the size of the state.
func TestChangedKeysReadsOnlyNewSegments(t *testing.T) {
	w := newWorld(t, 1)
	defer w.close()
	commit := func(writes int, previous *Table) *Table {
		w.write(writes)
		for was := w.committed; w.committed == was; {
			w.checkpoint()
		}
		table, err := OpenTable(t.Context(), w.committed, TableOptions{Store: w.inner, Cache: NewCache(1 << 20), Operator: "op", State: "value", Previous: previous})
		w.must(err)
		return table
	}
	old := commit(2000, nil)
	for range 20 {
		w.runMerge()
		table, visited := commit(3, old), 0
		err := table.ChangedKeys(t.Context(), old, func(uint64, []byte) error {
			visited++
			return nil
		})
		if err != nil || visited > 3 {
			t.Fatalf("3 writes: %d keys visited, error %v", visited, err)
		}
		old = table
	}
}
