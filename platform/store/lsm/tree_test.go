package lsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// world changes a tree and a map alike, while checkpoints commit late, are compacted and swept, and reads fail.
type world struct {
	*testing.T
	r     *rand.Rand
	store *flakyStore
	dir   *Dir
	tree  *Tree
	iter  *Iterator

	now, barrier model
	changes      []*snapshot.Segment // of this epoch
	epoch, id    uint64
	pending      *snapshot.Part
	pendingModel model
	committed    atomic.Pointer[snapshot.Manifest]
}

// model maps key numbers to entries. Even keys are values, which have the entry -1.
type model map[int]map[int]string

func (m model) clone() model {
	out := model{}
	for k, entries := range m {
		out[k] = maps.Clone(entries)
	}
	return out
}

const (
	worldKeys  = 2000
	hotKey     = 1001 // its entries span blocks
	hotEntries = 4000
)

// position preserves the order of its arguments. Four keys share a hash.
func position(key, sub int) state.Entry {
	e := state.Entry{Hash: uint64(key/4) * (math.MaxUint64 / (worldKeys / 4)), State: []string{"a", "b"}[key/2%2], Key: fmt.Appendf(nil, "%05d", key)}
	if sub >= 0 {
		e.Sub = fmt.Appendf(nil, "%05d", sub)
	}
	return e
}

// flakyStore fails every 50th random read, and damages another.
type flakyStore struct {
	blob.Store
	reads atomic.Int64
}

type flakyReader struct {
	blob.RandomReader
	of *flakyStore
}

func (s *flakyStore) OpenRandom(name string) blob.RandomReader {
	return flakyReader{blob.OpenRandom(s.Store, name), s}
}

func (r flakyReader) Fill(ctx context.Context, b []byte, offset int64, wait bool) error {
	err := r.RandomReader.Fill(ctx, b, offset, wait)
	switch r.of.reads.Add(1) % 50 {
	case 0:
		return errors.New("connection reset")
	case 25:
		b[len(b)/2] ^= 1
	}
	return err
}

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func (w *world) origin() snapshot.Origin {
	return snapshot.Origin{Context: w.Context(), Store: w.store, Operator: "op", Groups: snapshot.AllGroups(),
		Newest: func(context.Context) (*snapshot.Manifest, error) { return w.committed.Load(), nil }}
}

func subsOf(key int) (first, end int) {
	switch {
	case key%2 == 0:
		return -1, 0
	case key == hotKey:
		return 0, hotEntries
	}
	return 0, 3
}

// write adds a run that changes a share of all entries.
func (w *world) write(share float64) {
	var entries []state.Entry
	for key := range worldKeys {
		first, end := subsOf(key)
		if first == 0 && (w.r.Float64() < share/8 || key == hotKey && w.r.IntN(25) == 0) {
			e := position(key, -1)
			e.Tombstone, w.now[key] = true, nil
			entries = append(entries, e)
		}
		for sub := first; sub < end; sub++ {
			if w.r.Float64() < share {
				entries = append(entries, w.change(key, sub))
			}
		}
	}
	if w.r.IntN(10) == 0 { // an operator clears the cache
		w.must(errors.Join(os.MkdirAll(w.dir.Path, 0o700), os.Rename(w.dir.Path, filepath.Join(w.TempDir(), "deleted"))))
	}
	run, err := w.dir.Write(slices.Values(entries))
	w.must(err)
	w.tree.Retain(run)
	w.changes = append(w.changes, run)
	w.tree.Add(run, w.epoch)
}

func (w *world) change(key, sub int) state.Entry {
	e := position(key, sub)
	if e.Tombstone = w.r.IntN(4) == 0; e.Tombstone {
		delete(w.now[key], sub)
		return e
	}
	if e.Value = bytes.Repeat(fmt.Append(nil, w.r.Uint64()), w.r.IntN(30)); w.now[key] == nil {
		w.now[key] = map[int]string{}
	}
	w.now[key][sub] = string(e.Value)
	return e
}

type runChanges []*snapshot.Segment

func (c runChanges) Len() int { return len(c) }
func (runChanges) Release()   {}
func (c runChanges) Entries() iter.Seq[state.Entry] {
	return func(yield func(state.Entry) bool) {
		it := snapshot.Iterator{IteratorOptions: snapshot.IteratorOptions{Tombstones: true}}
		it.Reset(context.Background(), snapshot.Stack{}.With(c))
		for e := it.SeekGE(&state.Entry{}, math.MaxUint64); e != nil && yield(*e); {
			e = it.Next()
		}
	}
}

// checkpoint writes a part, or commits the pending part.
func (w *world) checkpoint(notify bool) {
	if w.pending == nil {
		w.id++
		id := snapshot.PartID{Pipeline: "p", Checkpoint: w.id, Attempt: 1, Worker: "w", VolumeBits: 17, Logged: w.id%5 == 0}
		part, err := snapshot.WritePart(w.Context(), w.store, id, []snapshot.OperatorSnapshot{{Operator: "op", Groups: snapshot.AllGroups(), Keyed: runChanges(w.changes)}})
		w.must(err)
		if last := w.committed.Load(); last != nil {
			split := uint16(w.r.IntN(2)) * 100 // so that key groups differ in their segments
			merged, err := snapshot.RunMerge(w.Context(), w.store, id, last.PlanMerge("op", snapshot.Groups{First: split, Last: snapshot.MaxGroup}, nil))
			w.must(err)
			part.Merged = merged.Merged
		}
		w.tree.Written(w.origin(), id, w.epoch)
		w.tree.Release(w.changes)
		w.epoch, w.changes, w.pending, w.pendingModel = w.epoch+1, nil, part, w.now.clone()
		return
	}
	m, err := snapshot.BuildManifest(w.committed.Load(), snapshot.Meta{Pipeline: "p", Checkpoint: w.id, Attempt: 1}, []*snapshot.Part{w.pending})
	w.must(err)
	w.committed.Store(m)
	w.pending, w.barrier = nil, w.pendingModel
	_, err = snapshot.Sweep(w.Context(), w.store, snapshot.Roots{Pipeline: "p", Newest: w.id, Kept: []*snapshot.Manifest{m}})
	if w.must(err); notify {
		w.tree.Committed(m)
	}
}

func (w *world) close() {
	if w.tree == nil {
		return
	}
	w.iter.Release()
	w.tree.Release(w.changes)
	w.tree.Close()
	w.dir.Removing.Wait()
	if left, _ := os.ReadDir(w.dir.Path); len(left) > 0 || len(w.tree.holds) > 0 || w.dir.memoryBytes.Load() != 0 {
		w.Errorf("%d files, %d segments and %d bytes of memory are left", len(left), len(w.tree.holds), w.dir.memoryBytes.Load())
	}
}

func (w *world) restart() {
	w.close()
	w.tree, w.now, w.changes, w.pending, w.epoch = New(w.dir), w.barrier.clone(), nil, nil, 0
	w.iter = w.tree.NewIterator(snapshot.IteratorOptions{})
	if m := w.committed.Load(); m != nil {
		_, err := w.tree.Restore(w.origin(), m)
		w.must(err)
	}
}

func (w *world) expect(got *state.Entry, key, sub int) {
	w.Helper()
	w.must(w.iter.Err())
	at := position(key, sub)
	if want, exists := w.now[key][sub]; (got != nil) != exists || exists && (snapshot.Compare(got, &at) != 0 || string(got.Value) != want) {
		w.Fatalf("key %d, entry %d: got %.40v, want %.40q (exists: %t)", key, sub, got, want, exists)
	}
}

// scan checks the entries from a position to the end of the hash of the key last.
func (w *world) scan(key, sub, last int) {
	at := position(key, sub)
	e := w.iter.SeekGE(&at, position(last, -1).Hash)
	for ; key <= last|3; key, sub = key+1, -1 {
		for _, s := range slices.Sorted(maps.Keys(w.now[key])) {
			if s < sub {
				continue
			}
			if w.expect(e, key, s); w.r.IntN(200) == 0 {
				e = w.iter.NextCollection()
				break
			}
			e = w.iter.Next()
		}
	}
	w.expect(e, worldKeys, 0)
}

func (w *world) read() {
	w.iter.CachePages, w.iter.Concurrent, w.iter.ReadAhead = w.r.IntN(2) == 0, w.r.IntN(4) == 0, w.r.Int64N(2)*20_000
	for range 20 {
		key := []int{w.r.IntN(worldKeys), hotKey}[w.r.IntN(5)/4]
		first, end := subsOf(key)
		sub := first + w.r.IntN(end-first)
		at := position(key, sub)
		w.expect(w.iter.Get(&at), key, sub)
		w.scan(key, sub, min(key+w.r.IntN(2)*w.r.IntN(100), worldKeys-1))
	}
	var hashes []uint64
	var present uint64
	for key := w.r.IntN(60); key < worldKeys && len(hashes) < snapshot.PrefilterHashes; key += w.r.IntN(60) {
		present |= uint64(min(len(w.now[key]), 1)) << len(hashes)
		hashes = append(hashes, position(key, -1).Hash)
	}
	excluded := present
	for _, i := range w.iter.Prefilter(nil, hashes) {
		excluded &^= 1 << i
	}
	if excluded != 0 {
		w.Fatalf("the filters exclude the keys %b", excluded)
	}
	w.tree.CountLookups(20)
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{T: t, r: rand.New(rand.NewPCG(seed, 0)), store: &flakyStore{Store: memblob.New(memblob.Options{})}}
	w.dir = &Dir{Path: t.TempDir(), Cache: snapshot.NewCache(256 << 10), Log: slog.New(slog.DiscardHandler), Removing: &sync.WaitGroup{}}
	w.restart()
	return w
}

func TestATreeMatchesAMap(t *testing.T) {
	const steps = 300
	for name, checkpointPercent := range map[string]int{"no checkpoints": 0, "rare checkpoints": 4, "frequent checkpoints": 35, "local copy": 25} {
		t.Run(name, func(t *testing.T) {
			seed := testseed.Next(t)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				w.dir.LocalCopy = name == "local copy"
				defer w.close()
				for range steps {
					switch p := w.r.IntN(100); {
					case p < checkpointPercent:
						w.checkpoint(w.r.IntN(3) > 0)
					case p < 70:
						w.write(math.Pow(w.r.Float64(), 5))
					case p < 99:
						w.read()
					default:
						w.restart()
					}
				}
				w.scan(0, -1, worldKeys-1)
				w.must(w.dir.Err())
			})
		})
	}
}

func TestACommitReplacesOnlyItsOwnRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.close()
		w.write(1)
		w.write(1)
		w.checkpoint(true)
		w.write(1)
		w.checkpoint(true)
		synctest.Wait()
		if files, _ := os.ReadDir(w.dir.Path); len(files) != 1 {
			t.Errorf("%d temporary files exist, want 1", len(files))
		}
		w.scan(0, -1, worldKeys-1)
	})
}

func TestOnlyABusyTaskCopiesSlowSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.dir.LocalCopy = true
		defer w.close()
		w.write(1)
		w.checkpoint(true)
		w.checkpoint(true)
		w.restart()
		for _, lookups := range []int{0, 1000} {
			w.tree.CountLookups(lookups)
			time.Sleep(time.Minute)
			before := w.store.reads.Load()
			if w.scan(0, -1, worldKeys-1); (w.store.reads.Load() > before) != (lookups == 0) {
				t.Errorf("after %d lookups, a scan read the store %d times", lookups, w.store.reads.Load()-before)
			}
		}
	})
}

func TestALocalCopyIsKeptAcrossCheckpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.close()
		w.dir.LocalCopy = true
		w.write(1)
		w.checkpoint(true)
		w.checkpoint(true)
		w.restart()
		w.tree.CountLookups(10)
		for range 3 {
			time.Sleep(time.Minute)
			before := w.store.reads.Load()
			if w.scan(0, -1, worldKeys-1); w.store.reads.Load() > before {
				t.Fatal("a scan has read the store")
			}
			w.write(0.5)
			w.checkpoint(true)
		}
	})
}

func TestALostSegmentOrADamagedRunIsNotAMissingKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.close()
		w.write(1)
		w.checkpoint(false)
		w.checkpoint(false)
		files, _ := filepath.Glob(filepath.Join(w.dir.Path, "*"))
		w.must(os.WriteFile(files[0], make([]byte, 8<<20), 0o600))
		at := position(0, -1)
		if w.iter.Get(&at); !errors.Is(w.iter.Err(), snapshot.ErrTemporary) {
			t.Errorf("a damaged run: %v", w.iter.Err())
		}
		w.restart()
		w.must(w.store.Delete(t.Context(), w.committed.Load().Objects()[0]))
		if w.iter.Get(&at); !errors.Is(w.iter.Err(), blob.ErrNotFound) {
			t.Errorf("a lost segment: %v", w.iter.Err())
		}
	})
}
