// Package lsm is a log-structured merge tree whose lower levels are the segments of a checkpoint. They are read in place,
// so a restore does not have to copy the state first.
//
// A tree consists of a base, which is the state at a committed checkpoint, and of runs, which are temporary segments with
// later changes. Each run belongs to an epoch, the time between two barriers. When a checkpoint commits, it becomes the base,
// and the runs of its epochs are deleted. The compaction of checkpoints is thus also that of the tree. The tree merges runs
// itself only if they accumulate, as they do in a job without checkpoints.
//
// The base can be replaced at any time, because repeating changes in their order has no effect. For the same reason, only
// the oldest runs are ever dropped. The owner must not read a key while it has changes that were not added yet.
package lsm

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/platform/store/snapshot"
)

// maxFiles is the number of runs and of files being deleted at which Add waits.
const maxFiles = 64

// Tree is a base and a list of runs, in which a newer entry hides an older one. It is safe for concurrent use. Its owner
// adds runs, while background goroutines merge them, replace the base and delete files.
//
// Invariants:
//   - The segments of a version never change. Each update installs a new version, and a segment is closed only when no
//     pinned version, merge or caller of Retain holds it, so iterators read without the lock.
//   - Runs are ordered by age. A merge replaces adjacent runs, and keeps tombstones unless nothing older is read.
//   - The base never moves to an older checkpoint. A run is dropped only if it is the oldest, the base contains its
//     epoch, and its keys are in the task's key groups, because checkpoints omit other keys.
//   - The tree does not protect its base from garbage collection. If a segment has been deleted, the read continues in
//     the newest checkpoint, which has the same entries for every key that has not changed since.
type Tree struct {
	dir     *Dir
	ctx     context.Context //nolint:containedctx // ends with Close, or with the task
	cancel  context.CancelFunc
	work    sync.WaitGroup
	current atomic.Pointer[version] // written under mu
	// rebasing is a lock that is held during I/O. Unlike with sync.Mutex, virtual time advances while a goroutine waits.
	rebasing chan struct{}

	mu       sync.Mutex // guards the fields below, and version.holds
	changed  sync.Cond  // a merge has ended, or files were deleted
	holds    map[*snapshot.Segment]int
	removing int
	merges   []*merge
	checkpoints
}

// run is a temporary segment in a tree.
type run struct {
	*snapshot.Segment
	epoch uint64 // of its newest change
	// complete is true if the run includes everything older, and has no tombstones. It hides the base.
	complete bool
}

// version is the segments of a tree at one time.
type version struct {
	base  *snapshot.Reader // can be nil
	runs  []run            // oldest first
	stack snapshot.Stack
	bytes int64 // of the segments that are read
	// states are the names of all states in those segments.
	states []string
	holds  int
}

// readsBase reports whether the base is part of the stack.
func (v *version) readsBase() bool { return v.base != nil && (len(v.runs) == 0 || !v.runs[0].complete) }

func (v *version) segments() []*snapshot.Segment {
	return append(segmentsOf(v.runs), v.base.Segments()...)
}

func segmentsOf(runs []run) (out []*snapshot.Segment) {
	for _, r := range runs {
		out = append(out, r.Segment)
	}
	return out
}

// New returns an empty tree.
func New(dir *Dir) *Tree {
	t := &Tree{dir: dir, rebasing: make(chan struct{}, 1), holds: map[*snapshot.Segment]int{}}
	t.changed.L, t.rebased = &t.mu, make(chan struct{})
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.install(nil, nil)
	return t
}

// install makes a new version current. The lock is held.
func (t *Tree) install(base *snapshot.Reader, runs []run) {
	v := &version{base: base, runs: runs, holds: 1}
	read := segmentsOf(runs)
	for _, s := range read {
		v.bytes += s.Length
	}
	if v.readsBase() {
		v.stack, v.bytes, read = base.Stack(), v.bytes+t.baseBytes, v.segments()
	}
	v.stack = v.stack.With(segmentsOf(runs))
	for _, s := range read {
		v.states = append(v.states, s.States()...)
	}
	slices.Sort(v.states)
	v.states = slices.Compact(v.states)
	t.retain(v.segments())
	t.unpin(t.current.Swap(v))
}

// update installs a version without the runs that its base contains, and adjusts the merges. The lock is held.
func (t *Tree) update(base *snapshot.Reader, runs []run) {
	t.retain(segmentsOf(runs)) // a new run may be dropped immediately
	defer t.release(segmentsOf(runs))
	for len(runs) > 0 && base != nil && t.replaces(runs[0]) {
		runs = runs[1:]
	}
	t.install(base, runs)
	t.planMerge()
}

// Add adds the newest run. It waits while merges or deletions are far behind.
func (t *Tree) Add(s *snapshot.Segment, epoch uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.current.Load()
	t.update(v.base, append(slices.Clip(v.runs), run{Segment: s, epoch: epoch}))
	for len(t.current.Load().runs)+t.removing >= maxFiles && len(t.merges)+t.removing > 0 {
		t.changed.Wait()
	}
}

// Bytes returns the size of the segments. It is 0 only if there are none.
func (t *Tree) Bytes() int64 { return t.current.Load().bytes }

// HasBase reports whether the segments of a checkpoint are read.
func (t *Tree) HasBase() bool { return t.current.Load().readsBase() }

// Depth returns the most segments that an iterator reads at a time.
func (t *Tree) Depth() int { return t.current.Load().stack.Depth() }

// States returns the sorted names of the states that can have entries.
func (t *Tree) States() []string { return t.current.Load().states }

// Retain keeps a run readable until Release, even after Close.
func (t *Tree) Retain(s *snapshot.Segment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.holds[s]++
}

// RetainRuns retains and returns all runs, oldest first.
func (t *Tree) RetainRuns() []*snapshot.Segment {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := segmentsOf(t.current.Load().runs)
	t.retain(all)
	return all
}

// Release undoes Retain.
func (t *Tree) Release(segments []*snapshot.Segment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.release(segments)
}

func (t *Tree) retain(segments []*snapshot.Segment) {
	for _, s := range segments {
		t.holds[s]++
	}
}

// release closes the segments that are no longer used, in the background. The lock is held.
func (t *Tree) release(segments []*snapshot.Segment) {
	var unused []*snapshot.Segment
	for _, s := range segments {
		if t.holds[s]--; t.holds[s] == 0 {
			delete(t.holds, s)
			unused = append(unused, s)
		}
	}
	if len(unused) == 0 {
		return
	}
	t.removing += len(unused)
	t.dir.Removing.Go(func() {
		for _, s := range unused {
			_ = s.Close() // a leftover is deleted with the directory
			t.dir.CountStep()
			t.mu.Lock()
			t.removing--
			t.changed.Broadcast()
			t.mu.Unlock()
		}
	})
}

// pin keeps the segments of the current version open. The lock is held.
func (t *Tree) pin() *version {
	v := t.current.Load()
	v.holds++
	return v
}

// unpin undoes pin, and accepts nil. The lock is held.
func (t *Tree) unpin(v *version) {
	if v == nil {
		return
	}
	if v.holds--; v.holds == 0 {
		t.release(v.segments())
	}
}

// Interrupt stops the merges, and makes reads of the object store fail.
func (t *Tree) Interrupt() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cancel() // under the lock, so that no goroutine is started afterward
}

// Close releases the tree's segments. No other call may be in progress, except those for checkpoints.
func (t *Tree) Close() {
	t.Interrupt()
	t.work.Wait()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.detach != nil {
		t.detach()
	}
	t.install(nil, nil)
}
