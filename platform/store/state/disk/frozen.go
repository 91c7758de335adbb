package disk

import (
	"context"
	"iter"
	"math"
	"sync/atomic"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// constantSpillBytes is the memory of the changes per second from which a backend can spill constantly.
const constantSpillBytes = 32 << 20

// run is changes that have left memory before their checkpoint.
type run struct {
	written  chan struct{}       // closed when the other fields are set
	segments []*snapshot.Segment // retained, oldest first
	err      error
	bytes    int64  // counted in Store.spilled
	resume   func() // set by the task if the sources pause until the run is in a checkpoint
}

// addRun returns a new part of the next barrier's changes. If runs take too much disk space, and this backend has its
// share of them, it also ends the epoch early.
func (b *Backend) addRun() *run {
	r := &run{written: make(chan struct{})}
	b.runs = append(b.runs, r)
	s, m := b.store, b.files.Monitor()
	if m != nil && m.Checkpoint != nil && s.spilled.Load() > s.maxSpilled && b.spilled.Load()*s.open.Load() > s.maxSpilled {
		r.resume = m.Checkpoint()
	}
	return r
}

func (b *Backend) releaseRuns(runs []*run) {
	for _, r := range runs {
		<-r.written
		b.tree.Release(r.segments)
		if b.countSpilled(-r.bytes); r.resume != nil {
			r.resume()
		}
	}
}

func (b *Backend) countSpilled(bytes int64) {
	b.spilled.Add(bytes)
	b.store.spilled.Add(bytes)
}

// frozen is the changes between two barriers: runs, followed by a generation in memory. Either can be absent.
type frozen struct {
	b        *Backend
	epoch    uint64
	memory   *generation
	runs     []*run // oldest first
	length   int
	obsolete func(state.Entry) bool // can be nil
	released atomic.Bool
	err      atomic.Pointer[error]
}

var (
	_ state.Failing     = (*frozen)(nil)
	_ snapshot.Follower = follower{}
)

// follower is changes that the tree also contains.
type follower struct {
	*frozen
	liveBytes        int64
	spillsConstantly bool
}

func (f follower) LiveBytes() int64                              { return f.liveBytes }
func (f follower) SpillsConstantly() bool                        { return f.spillsConstantly }
func (f follower) Thrashes() bool                                { return f.b.tree.Thrashes(int(f.b.store.open.Load())) }
func (f follower) Fragmented() []snapshot.Extent                 { return f.b.tree.Fragmented() }
func (f follower) Written(o snapshot.Origin, id snapshot.PartID) { f.b.tree.Written(o, id, f.epoch) }
func (f follower) Committed(m *snapshot.Manifest)                { f.b.tree.Committed(m) }

// Freeze ends an epoch. Its changes stay in memory until the checkpoint is written only if they leave enough room.
func (b *Backend) Freeze() state.Frozen {
	b.checkDisk()
	b.endLoad()
	b.spillCollections()
	var inMemory *generation
	if b.dirtyBytes() > b.spillBytes() {
		b.spill()
	} else {
		inMemory = b.freezeLast()
	}
	constantly := b.spillsConstantly()
	b.deferral.nextEpoch(b.tree.Follows())
	const entryOverhead = 16 // bytes in a segment
	stats := b.Stats()
	return follower{b.endEpoch(inMemory), stats.StateBytes + entryOverhead*int64(stats.Keys+stats.Timers), constantly}
}

// spillsConstantly reports whether each second of the epoch has had a run, and enough changes to make compaction expensive.
func (b *Backend) spillsConstantly() bool {
	seconds := max(float64(b.clock-b.epochBegan)/1e6, 1)
	return float64(len(b.runs)) >= seconds && float64(b.deferral.frozenBytes) >= seconds*constantSpillBytes
}

func (b *Backend) endEpoch(inMemory *generation) *frozen {
	f := &frozen{b: b, epoch: b.epoch, memory: inMemory, runs: b.runs, length: b.changes}
	b.epoch, b.epochBegan, b.runs, b.changes = b.epoch+1, b.clock, nil, 0
	b.holds.Add(1)
	return f
}

func (f *frozen) Release() {
	if f.released.Swap(true) {
		return
	}
	if f.memory != nil {
		f.memory.letGo()
	}
	f.b.releaseRuns(f.runs)
	f.memory, f.runs = nil, nil
	f.b.letGo()
}

// Len counts an entry once for each run in which it has changed.
func (f *frozen) Len() int { return f.length }

// Err returns why the last iteration ended early.
func (f *frozen) Err() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}

func (f *frozen) Entries() iter.Seq[state.Entry] {
	if f.memory != nil && len(f.runs) == 0 {
		return f.memory.Entries()
	}
	return func(yield func(state.Entry) bool) {
		err := f.mergeRuns(yield)
		if f.err.Store(&err); err != nil {
			f.b.files.Fail(err) // retrying the checkpoint cannot help
		}
	}
}

func (f *frozen) mergeRuns(yield func(state.Entry) bool) error {
	const bufferBytes = 4 << 20 // of all runs
	var segments []*snapshot.Segment
	for _, r := range f.runs {
		if <-r.written; r.err != nil {
			return r.err
		}
		segments = append(segments, r.segments...)
	}
	var it snapshot.Iterator
	it.ReadAhead, it.Tombstones = min(lsm.ScanBytes, bufferBytes/int64(len(segments)+1)), true
	it.Reset(context.Background(), snapshot.Stack{}.With(segments))
	e := it.SeekGE(&state.Entry{}, math.MaxUint64)
	if f.memory != nil {
		for newer := range f.memory.Entries() {
			for ; e != nil && snapshot.Compare(e, &newer) < 0; e = it.Next() {
				if !yield(*e) {
					return nil
				}
			}
			for e != nil && hides(&newer, e) {
				e = it.Next()
			}
			if it.Err() != nil || !yield(newer) {
				return it.Err()
			}
		}
	}
	for ; e != nil; e = it.Next() {
		if (f.obsolete == nil || !f.obsolete(*e)) && !yield(*e) {
			break
		}
	}
	return it.Err()
}

// hides reports whether an entry replaces an older one. A tombstone without Sub deletes a whole collection.
func hides(newer, older *state.Entry) bool {
	return snapshot.SameCollection(newer, older) && (newer.Tombstone && newer.Sub == nil || snapshot.Compare(newer, older) == 0)
}
