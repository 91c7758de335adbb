package auto

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/platform/store/state/disk"
	"github.com/weirstream/weir/platform/store/state/statetest"
)

const mib = 1 << 20

func testStore(t testing.TB) func() (*disk.Store, error) {
	t.Helper()
	s, err := disk.OpenStore(disk.StoreOptions{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return func() (*disk.Store, error) { return s, nil }
}

func job(limit int64) *memory.Account { return memory.NewRoot(0).Child(memory.Query, "q", limit) }

// crowdedJob has required memory left, but no spillable memory.
func crowdedJob() *memory.Account {
	a := memory.NewRoot(1000*mib).Child(memory.Pipeline, "p", 0)
	a.Charge(810 * mib)
	return a
}

func mustOpen(t testing.TB, o state.Options, where Options) state.Backend {
	t.Helper()
	b, err := Open(o, where)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	return b
}

func TestStateThatMovesMatchesTheModel(t *testing.T) {
	store := testStore(t)
	var all []*keyed
	// moving opens backends that move after growing by the given sizes in turn.
	moving := func(growth ...int64) statetest.Open {
		return func(t *testing.T, o state.Options) state.Backend {
			empty, err := arena.Open(o)
			if err != nil {
				t.Fatal(err)
			}
			defer empty.Close()
			o.Memory = crowdedJob()
			b, err := Open(o, Options{Store: store, MinSpillBytes: empty.Footprint() + growth[len(all)%len(growth)]})
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, b.(*keyed))
			return b
		}
	}
	const never = 1 << 40
	statetest.RunCases(t, moving(1))
	all = nil
	statetest.RunHistories(t, moving(3<<10, never, never, 1, never, 12<<10, never), 1)
	if !slices.ContainsFunc(all, func(b *keyed) bool { return b.disk != nil }) {
		t.Error("no state moved to disk")
	}
}

func TestSpilledPanesMatchTheModel(t *testing.T) {
	store := testStore(t)
	statetest.RunPaneHistories(t, func(t *testing.T, o state.Options) state.Backend {
		o.Memory, o.Descriptors = crowdedJob(), slices.Clone(o.Descriptors)
		o.Descriptors[0].Form = state.InPanes
		b, err := Open(o, Options{Store: store, MinSpillBytes: 256 << 10, PartitionBytes: 16 << 10})
		if err != nil {
			t.Fatal(err)
		}
		return b
	})
}

var values = []state.Descriptor{{Name: "value", Form: state.Single}}

// resolve returns the slots of the keys from first up to, but excluding, end.
func resolve(b state.Backend, first, end int) []state.Slot {
	keys := state.Keys{Offsets: []int32{0}}
	var hashes []uint64
	for i := first; i < end; i++ {
		keys.Bytes = binary.BigEndian.AppendUint64(keys.Bytes, uint64(i))
		keys.Offsets = append(keys.Offsets, int32(len(keys.Bytes)))
		hashes = append(hashes, key.Hash(keys.Bytes[len(keys.Bytes)-8:]))
	}
	return b.Resolve(keys, hashes, nil)
}

// write stores a value that starts with the key's number for each key, in batches of 100.
func write(b state.Backend, keys, size int, afterBatch func()) {
	for first := 0; first < keys; first += 100 {
		for i, s := range resolve(b, first, first+100) {
			binary.BigEndian.PutUint64(b.Mutable(s, 0, size), uint64(first+i))
		}
		afterBatch()
	}
}

func TestGrowingStateStaysWithinTheLimit(t *testing.T) {
	const keys, limit = 10_000, 12 * mib
	account := job(limit)
	b := mustOpen(t, state.Options{Descriptors: values, Memory: account}, Options{Store: testStore(t)})
	for _, size := range []int{100, 700, 1500, 2500} { // each size leaves free cells that the next cannot use
		write(b, keys, size, func() { state.MakeRoom(b) })
	}
	if usage, stats := account.Usage(), b.Stats(); usage.Peak > limit || stats.Keys != keys || stats.StateBytes != keys*(8+2500) {
		t.Errorf("peak of %d bytes with %+v", usage.Peak, stats)
	}
	frozen := b.Freeze()
	defer frozen.Release()
	n := 0
	for e := range frozen.Entries() {
		if n++; len(e.Value) != 2500 || !slices.Equal(e.Value[:8], e.Key) {
			t.Fatalf("key %x has %d bytes that start with %x", e.Key, len(e.Value), e.Value[:8])
		}
	}
	if n != keys {
		t.Errorf("the checkpoint has %d keys, want %d", n, keys)
	}
}

func TestStateThatCannotMoveFailsWithTheLimit(t *testing.T) {
	b := mustOpen(t, state.Options{Descriptors: values, Memory: job(8 * mib)}, Options{Store: testStore(t)})
	var limit *memory.LimitError
	if err := guard(func() { write(b, 20_000, 1000, func() {}) }); !errors.As(err, &limit) || limit.Limit != 8*mib {
		t.Errorf("got %v, want the limit of the query", err)
	}
}

func TestAWalkContinuesAfterTheMove(t *testing.T) {
	const keys = 5000
	account := job(1000 * mib)
	b := mustOpen(t, state.Options{Descriptors: values, Memory: account}, Options{Store: testStore(t)})
	write(b, keys, 500, func() { b.Advance(1) })
	visits := map[uint64]int{}
	err := state.Each(b, func() int64 { return 1 }, func(s state.Slot) error {
		value, _ := b.Get(s, 0)
		visits[binary.BigEndian.Uint64(value)]++
		account.SetLimits(memory.Limits{Total: 3 * mib})
		return nil
	})
	if err != nil || b.(*keyed).disk == nil {
		t.Fatalf("the state did not move: %v", err)
	}
	for i := range uint64(keys) {
		if visits[i] != 1 {
			t.Fatalf("key %d was visited %d times", i, visits[i])
		}
	}
}

func TestLargeStateIsRestoredOnDisk(t *testing.T) {
	b := mustOpen(t, state.Options{Descriptors: values, Memory: job(100 * mib), RestoredBytes: 90 * mib}, Options{Store: testStore(t)})
	if b.(*keyed).disk == nil {
		t.Error("the state starts in memory")
	}
}

func TestTasksThatDoNotFitTogetherAreRestoredOnDisk(t *testing.T) {
	for tasks, want := range map[int64]bool{1: false, 9: true} {
		o := state.Options{Descriptors: values, Memory: job(100 * mib), RestoredBytes: 10 * mib, WorkerBytes: tasks * 10 * mib}
		if onDisk := mustOpen(t, o, Options{Store: testStore(t)}).(*keyed).disk != nil; onDisk != want {
			t.Errorf("%d tasks: on disk is %t, want %t", tasks, onDisk, want)
		}
	}
}

func TestDiskWritesCountAsProgress(t *testing.T) {
	for name, restored := range map[string]int64{"moved to disk": 0, "restored on disk": 90 * mib} {
		b := mustOpen(t, state.Options{Descriptors: values, Memory: job(12 * mib), RestoredBytes: restored}, Options{Store: testStore(t)})
		var steps atomic.Uint64
		state.CountIO(b, &state.IOMonitor{Steps: &steps})
		write(b, 20_000, 2500, func() { b.Advance(1) })
		if steps.Load() == 0 {
			t.Errorf("state that was %s reports no progress", name)
		}
	}
}

// BenchmarkUpdate compares the cost of an update in memory with that of a plain arena.
func BenchmarkUpdate(b *testing.B) {
	o := state.Options{Descriptors: values, Memory: job(1000 * mib)}
	plain, err := arena.Open(o)
	if err != nil {
		b.Fatal(err)
	}
	defer plain.Close()
	for name, backend := range map[string]state.Backend{"arena": plain, "auto": mustOpen(b, o, Options{})} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				write(backend, 100_000, 16, func() { state.MakeRoom(backend) })
				backend.Advance(1)
			}
		})
	}
}
