package disk

import (
	"context"
	"encoding/binary"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/fileblob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/statetest"
)

// pipeline commits the checkpoints of one task.
type pipeline struct {
	t      *testing.T
	origin snapshot.Origin
	last   *snapshot.Manifest
	id     uint64
}

func newPipeline(t *testing.T) *pipeline {
	store, err := fileblob.Open(t.TempDir())
	check(err)
	t.Cleanup(func() { check(store.Close()) })
	return &pipeline{t: t, origin: snapshot.Origin{Context: t.Context(), Store: store, Operator: "op", Groups: snapshot.AllGroups()}}
}

func (p *pipeline) commit(f state.Frozen) {
	p.id++
	id := snapshot.PartID{Pipeline: "p", Checkpoint: p.id, Attempt: 1, Worker: "w"}
	part, err := snapshot.WritePart(p.t.Context(), p.origin.Store, id, []snapshot.OperatorSnapshot{
		{Operator: "op", Groups: p.origin.Groups, Keyed: f, Timers: &snapshot.NextTimers{Event: math.MinInt64, Processing: math.MinInt64}}})
	check(err)
	p.last, err = snapshot.BuildManifest(p.last, snapshot.Meta{Pipeline: "p", Checkpoint: p.id, Attempt: 1}, []*snapshot.Part{part})
	check(err)
	f.(snapshot.Follower).Written(p.origin, id)
	f.(snapshot.Follower).Committed(p.last)
}

// restart commits the changes of a backend, closes it, and restores another one in place.
func (p *pipeline) restart(b *Backend, clock int64, states ...state.Descriptor) *Backend {
	f := b.Freeze()
	p.commit(f)
	f.Release()
	check(b.Close())
	b = open(p.t, b.store, state.Options{Descriptors: states})
	p.t.Cleanup(func() { check(b.Close()) })
	b.Advance(clock)
	check(b.RestoreInPlace(p.origin, p.last))
	return b
}

// committing commits every barrier. It starts with LoadChanged, so its checkpoints contain everything.
type committing struct {
	*Backend
	of *pipeline
}

func (b committing) Freeze() state.Frozen {
	f := b.Backend.Freeze()
	b.of.commit(f)
	return f
}

func TestStateThatFollowsCheckpointsMatchesTheModel(t *testing.T) {
	for _, tierBytes := range []int64{4 << 10, 24 << 10} { // the last generation of an epoch is deferred rarely, or usually
		t.Run(strconv.FormatInt(tierBytes, 10), func(t *testing.T) {
			s := testStore(t, tierBytes)
			s.minPaged = 0
			statetest.RunHistories(t, func(t *testing.T, o state.Options) state.Backend {
				o.Descriptors, o.Loading = slices.Clone(o.Descriptors), state.LoadChanged
				for i := range o.Descriptors {
					o.Descriptors[i].Paged = true
				}
				b := open(t, s, o)
				t.Cleanup(func() { check(b.Close()) })
				return committing{b, newPipeline(t)}
			}, 2)
		})
	}
}

func slotOf(b *Backend, n int) state.Slot {
	key := strconv.AppendInt(nil, int64(n), 10)
	return b.Resolve(state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}, []uint64{xxhash.Sum64(key)}, nil)[0]
}

func TestRestoredTimersFireOnceAndInOrder(t *testing.T) {
	const keys = 60_000
	r, p := rand.New(rand.NewPCG(testseed.Next(t), 0)), newPipeline(t)
	b := open(t, testStore(t, 256<<10), state.Options{})
	want := map[int]int64{}
	move := func(n int, to int64) {
		s := slotOf(b, n)
		b.DeleteTimer(s, state.Timer{Kind: state.ProcessingTime, Time: want[n]})
		b.SetTimer(s, state.Timer{Kind: state.ProcessingTime, Time: to})
		b.SetTimer(s, state.Timer{Kind: state.EventTime, Time: 1})
		want[n] = to
		b.Advance(1)
	}
	for n := range keys {
		move(n, r.Int64N(1e6))
	}
	b = p.restart(b, 1)
	if stats := b.Stats(); math.Abs(float64(stats.Keys)/keys-1) > 0.05 || math.Abs(float64(stats.Timers)/keys-2) > 0.1 {
		t.Errorf("%d keys with two timers each are estimated as %+v", keys, stats)
	}
	last := int64(0)
	for i, upTo := range []int64{20, 50, 100, 1000, 2e5, 5e5, math.MaxInt64} {
		for range 2000 {
			move(r.IntN(keys), last+r.Int64N(1e6))
		}
		if i == 4 {
			b = p.restart(b, 1)
		}
		if next, _ := b.NextTimer(state.ProcessingTime); next > slices.Min(slices.Collect(maps.Values(want))) {
			t.Fatalf("the next timer is reported too late, at %d", next)
		}
		for due := b.Due(state.ProcessingTime, upTo, 500, nil); len(due) > 0; due = b.Due(state.ProcessingTime, upTo, 500, nil) {
			for _, f := range due {
				key, _ := b.Key(f.Slot)
				n, _ := strconv.Atoi(string(key))
				if at, set := want[n]; !set || at != f.Timer.Time || at < last {
					t.Fatalf("key %d fired at %d after %d; the model has %d, %t", n, f.Timer.Time, last, at, set)
				}
				last = f.Timer.Time
				delete(want, n)
			}
			b.Advance(1)
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(want)), func(at int64) bool { return at <= upTo }) {
			t.Fatalf("a timer up to %d has not fired", upTo)
		}
	}
}

func TestRestoredStateCanBeDroppedOrGainATTL(t *testing.T) {
	const keys, second = 1000, 1_000_000
	value, dropped := state.Descriptor{Name: "v", Form: state.Single}, state.Descriptor{Name: "old", Form: state.Single}
	b := open(t, testStore(t, 1), state.Options{Descriptors: []state.Descriptor{value, dropped}})
	for n := range 2 * keys {
		check(b.Put(slotOf(b, n), state.ID(n/keys), []byte("x")))
	}
	value.TTLMs, value.TTLOn = 10_000, state.TTLOnWrite
	b = newPipeline(t).restart(b, 100*second, value)
	b.Advance(109 * second)
	if _, found := b.Get(slotOf(b, 0), 0); !found || b.Stats().Keys != keys || walkToEnd(b, state.Place{}) != keys {
		t.Errorf("before the TTL ends: found is %t, with %+v", found, b.Stats())
	}
	for clock := int64(111); clock < 200; clock++ {
		b.Advance(clock * second)
	}
	if stats := b.Stats(); stats.Keys != 0 || stats.Expired != keys {
		t.Errorf("after the TTL: %+v", stats)
	}
}

func TestALargeListIsContinuedInPlace(t *testing.T) {
	b := newPipeline(t).restart(hotList(t, state.Descriptor{}), 1, state.Descriptor{Name: "list", Form: state.Entries, Paged: true})
	check(b.AppendEntry(hotKey(b), 0, []byte("last")))
	if v, _ := b.GetEntry(hotKey(b), 0, binary.BigEndian.AppendUint64(nil, hotEntries)); string(v) != "last" {
		t.Errorf("the entry after the restored ones is %.20q", v)
	}
	if keys := b.Stats().Keys; keys != 1 {
		t.Errorf("one key is counted as %d", keys)
	}
}

// slowStore takes a second per read, and has no local copies.
type slowStore struct{ blob.Store }

func (s slowStore) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	time.Sleep(time.Second)
	return s.Store.Get(ctx, name, offset, length)
}

type discounts struct{ total time.Duration }

func (*discounts) Begin()                     {}
func (*discounts) End()                       {}
func (d *discounts) Discount(t time.Duration) { d.total += t }

func TestARemoteLookupTakesTwoRoundTripsThatMoreKeysCouldShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipeline{t: t, origin: snapshot.Origin{Context: t.Context(), Store: slowStore{memblob.New(memblob.Options{})}, Operator: "op", Groups: snapshot.AllGroups()}}
		value := state.Descriptor{Name: "v", Form: state.Single}
		b := open(t, testStore(t, 64<<20), state.Options{Descriptors: []state.Descriptor{value}})
		noise, data := rand.NewChaCha8([32]byte{}), make([]byte, 32<<10)
		for n := range 200 {
			_, _ = noise.Read(data)
			if check(b.Put(slotOf(b, n), 0, data)); n%40 == 39 {
				b = p.restart(b, 1, value)
			}
		}
		var unused discounts
		b.CountIO(&state.IOMonitor{Steps: new(atomic.Uint64), Wait: &unused})
		began := time.Now()
		_, found := b.Get(slotOf(b, 1), 0)
		if took := time.Since(began); !found || took != 2*time.Second || took-unused.total != took/storeReaders {
			t.Errorf("found is %t after %s, of which %s are discounted", found, took, unused.total)
		}
	})
}
