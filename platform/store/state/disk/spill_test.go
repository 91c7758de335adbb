package disk

import (
	"encoding/binary"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// A generation is held until its checkpoint is written. Were the memory of what is
// evicted held as well, the tier would stay full and spill every few keys.
func TestWhatComesWhileACheckpointIsWrittenIsSpilledInLargeRuns(t *testing.T) {
	const (
		tierBytes = 4 << 20
		valued    = 1000
		keys      = 40_000
	)
	b := open(t, testStore(t, tierBytes), state.Options{Descriptors: []state.Descriptor{{Name: "v", Form: state.Single}}})
	defer func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	}()
	next := uint64(0)
	put := func(n int) {
		const rows = 100
		var slots []state.Slot
		for range n / rows {
			batch := state.Keys{Offsets: []int32{0}}
			var hashes []uint64
			for range rows {
				batch.Bytes = binary.BigEndian.AppendUint64(batch.Bytes, next)
				batch.Offsets = append(batch.Offsets, int32(len(batch.Bytes)))
				hashes = append(hashes, xxhash.Sum64(batch.Bytes[len(batch.Bytes)-8:]))
				next++
			}
			b.Advance(1)
			slots = b.Resolve(batch, hashes, slots[:0])
			for _, s := range slots {
				if err := b.Put(s, 0, make([]byte, valued)); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	put(3000) // less than the tier holds: nothing is spilled yet
	f := b.Freeze()
	put(keys)
	if least := keys * valued / (tierBytes / spillShare) / 2; len(b.runs) < least || len(b.runs) > 4*least {
		t.Errorf("%d keys of %d bytes were spilled in %d runs, want some %d", keys, valued, len(b.runs), 2*least)
	}
	f.Release()
}

func TestSpilledChangesPauseTheSourcesUntilACheckpointIsWritten(t *testing.T) {
	const limit, valueBytes = 1 << 20, 1000
	s, pauses := testStore(t, 64<<10), 0
	s.maxSpilled = limit
	b := open(t, s, state.Options{Descriptors: []state.Descriptor{{Name: "v", Form: state.Single}}})
	b.CountIO(&state.IOMonitor{Steps: new(atomic.Uint64), Checkpoint: func() func() {
		pauses++
		return func() { pauses-- }
	}})
	for _, end := range []func(){func() { b.Freeze().Release() }, func() { check(b.Close()) }} {
		n := 0
		for ; pauses == 0 && n*valueBytes < 2*limit; n++ {
			check(b.Put(slotOf(b, n), 0, make([]byte, valueBytes)))
			b.Advance(1)
		}
		if written := n * valueBytes; written < limit*9/10 || written > limit*3/2 {
			t.Errorf("the sources ran for %d bytes, want about %d", written, limit)
		}
		if end(); pauses != 0 || s.spilled.Load() != 0 {
			t.Errorf("%d pauses and %d bytes remain", pauses, s.spilled.Load())
		}
	}
}

func TestOnlyLargeChangesThatExceedMemoryEverySecondSpillConstantly(t *testing.T) {
	b := open(t, testStore(t, 4<<20), state.Options{Descriptors: []state.Descriptor{{Name: "v", Form: state.Single}}})
	defer b.Close()
	clock, next := time.Hour, 0
	b.Advance(clock.Microseconds())
	b.Freeze().Release()
	for _, c := range []struct {
		mib  int
		took time.Duration
		want bool
	}{{40, time.Second, true}, {40, 4 * time.Second, false}, {12, time.Millisecond, false}} {
		for range c.mib * 16 {
			next, clock = next+1, clock+c.took/time.Duration(c.mib*16)
			check(b.Put(slotOf(b, next), 0, make([]byte, 64<<10)))
			b.Advance(clock.Microseconds())
		}
		f := b.Freeze()
		if got := f.(snapshot.Follower).SpillsConstantly(); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
		f.Release()
	}
}
