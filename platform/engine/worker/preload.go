package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The state that the next attempt's tasks will own on this worker is preloaded from checkpoints while the current tasks
// keep running. When the attempt starts, only the changes of the latest checkpoints remain to be loaded. Preloading is
// optional: state that is missing, or cannot be updated to the attempt's starting checkpoint, is restored as usual.

const (
	// aheadPiece is the approximate number of bytes that are loaded at a time. The start waits for a piece in progress.
	aheadPiece = 4 << 20
	// aheadLimit is how long preloaded state is kept if its attempt does not start.
	aheadLimit = 3 * time.Minute
)

// Next describes an upcoming attempt to a worker.
type Next struct {
	Pipeline string // name
	UID      string
	Revision uint64
	Graph    *jobgraph.Graph
	Here     func(task int) bool // reports whether the tasks with an index will run on this worker
	// Newest returns the latest checkpoint that this worker knows of.
	Newest func(context.Context) (*snapshot.Manifest, error)
}

// ahead is the state that was loaded for an attempt.
type ahead struct {
	revision uint64
	expiry   *time.Timer
	memory   *memory.Account
	over     atomic.Bool // loading has stopped

	mu    sync.Mutex // guards parts
	parts map[statePart]*aheadPart
}

type statePart struct {
	operator string
	groups   snapshot.Groups
}

// aheadPart is the part of an operator's state that one task will own.
type aheadPart struct {
	statePart
	mu      ioLock // held while a piece is loaded; guards what follows
	backend state.Backend
	spans   []aheadSpan // in order, without a gap from the first key group
}

// ioLock is a mutex that can be held during I/O. Unlike with sync.Mutex, virtual time advances while a goroutine waits.
type ioLock chan struct{}

func (l ioLock) Lock()   { l <- struct{}{} }
func (l ioLock) Unlock() { <-l }

// aheadSpan is a range of key groups whose state is that of a checkpoint.
type aheadSpan struct {
	groups snapshot.Groups
	of     *snapshot.Manifest
}

var errNotWanted = errors.New("the execution attempt has already started or has been canceled")

// LoadAhead preloads state for an upcoming attempt, or updates it to the latest checkpoint. Only
// one goroutine per pipeline may call it.
func (w *Worker) LoadAhead(ctx context.Context, n Next) error {
	a := w.aheadFor(n)
	for i := range n.Graph.Stages {
		stage := &n.Graph.Stages[i]
		for task := range stage.Parallelism {
			if !n.Here(task) {
				continue
			}
			own := runtime.GroupsOf(task, stage.Parallelism)
			of := statePart{groups: snapshot.Groups{First: uint16(own.First), Last: uint16(own.Last)}}
			for o := range stage.Operators {
				if of.operator = stage.Operators[o].ID; !loadsAhead(&stage.Operators[o]) {
					continue
				}
				if err := w.loadPart(ctx, a, &n, &stage.Operators[o], of); err != nil {
					return fmt.Errorf("cannot preload the state of operator %s: %w", of.operator, err)
				}
			}
		}
	}
	return nil
}

// loadsAhead reports whether an operator's state is entirely in memory and its files record all deletions, which is not true of panes.
func loadsAhead(op *jobgraph.Operator) bool {
	for _, s := range op.State {
		if s.Form == jobgraph.InPanes {
			return false
		}
	}
	return runtime.Keyed(op) && op.Backend == jobgraph.InMemory && op.ConvertedFrom == ""
}

func (w *Worker) aheadFor(n Next) *ahead {
	w.mu.Lock()
	a := w.ahead[n.UID]
	old := a
	if a == nil || a.revision != n.Revision {
		a = &ahead{revision: n.Revision, parts: map[statePart]*aheadPart{}, memory: w.options.openAccount(n.Pipeline)}
		a.expiry = time.AfterFunc(aheadLimit, func() { w.dropAhead(n.UID, a) })
		w.ahead[n.UID] = a
	} else {
		a.expiry.Reset(aheadLimit)
		old = nil
	}
	w.mu.Unlock()
	old.close()
	return a
}

// dropAhead discards the preloaded state a of a pipeline. If a is nil, it discards any preloaded state of the pipeline.
func (w *Worker) dropAhead(uid string, a *ahead) {
	w.mu.Lock()
	now := w.ahead[uid]
	if a == nil || a == now {
		delete(w.ahead, uid)
		a = now
	}
	w.mu.Unlock()
	a.close()
}

// takeAhead returns the preloaded state for an attempt of a revision, or nil if there is none.
func (w *Worker) takeAhead(uid string, revision uint64) *ahead {
	w.mu.Lock()
	a := w.ahead[uid]
	delete(w.ahead, uid)
	w.mu.Unlock()
	if a == nil {
		return nil
	}
	a.expiry.Stop()
	a.over.Store(true)
	if a.revision != revision {
		a.close()
		return nil
	}
	return a
}

// close discards the state that no task has taken.
func (a *ahead) close() {
	if a == nil {
		return
	}
	a.over.Store(true)
	a.expiry.Stop()
	defer a.memory.Close()
	a.mu.Lock()
	parts := a.parts
	a.parts = nil
	a.mu.Unlock()
	for _, p := range parts {
		p.mu.Lock()
		p.drop()
		p.mu.Unlock()
	}
}

// drop frees the state; the lock is held.
func (p *aheadPart) drop() {
	if p.backend != nil {
		_ = p.backend.Close() // it is an in-memory backend
	}
	p.backend, p.spans = nil, nil
}

// part finds or creates a part.
func (a *ahead) part(of statePart) *aheadPart {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.parts == nil {
		return nil
	}
	p := a.parts[of]
	if p == nil {
		p = &aheadPart{statePart: of, mu: make(ioLock, 1)}
		a.parts[of] = p
	}
	return p
}

func (w *Worker) loadPart(ctx context.Context, a *ahead, n *Next, op *jobgraph.Operator, of statePart) error {
	m, err := n.Newest(ctx)
	if err != nil {
		return err
	}
	size := m.StateBytes(of.operator, of.groups)
	if size == 0 {
		return nil
	}
	p := a.part(of)
	if p == nil {
		return errNotWanted
	}
	width := int64(of.groups.Last-of.groups.First) + 1
	step := uint16(min(max(width*aheadPiece/size, 1), width))
	for whole := false; !whole; {
		if w.options.Spare != nil && !w.options.Spare() {
			a.close()
			return errors.New("there is not enough free memory to preload the state")
		}
		if m, err = n.Newest(ctx); err != nil {
			return err
		}
		if whole, err = w.loadPiece(ctx, a, n, p, op, m, step); err != nil {
			return err
		}
	}
	return nil
}

// loadPiece loads the next piece of a part. If none is left, it updates all pieces to the same checkpoint and returns true.
func (w *Worker) loadPiece(ctx context.Context, a *ahead, n *Next, p *aheadPart, op *jobgraph.Operator, m *snapshot.Manifest, step uint16) (whole bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a.over.Load() {
		return false, errNotWanted
	}
	a.expiry.Reset(aheadLimit) // the state can be large
	if p.backend == nil {
		descriptors, err := registry.States(op)
		if err != nil {
			return false, err
		}
		options := state.Options{Descriptors: descriptors, Memory: a.memory}
		restoredSize{w.options.Blobs, m, n.Graph, n.Here}.describe(ctx, p.statePart, &options)
		if p.backend, err = w.options.NewState(op.Backend, options); err != nil {
			return false, err
		}
		if inPlaceRestorer(p.backend) != nil { // there is nothing to load
			p.drop()
			return true, nil
		}
		p.backend.Advance(w.options.Clock().UnixMicro())
	}
	if p.whole() {
		err = p.reach(ctx, w.options.Blobs, m)
		if err != nil && errors.Is(err, snapshot.ErrForgotten) {
			p.drop()
		}
		return err == nil, err
	}
	piece := snapshot.Groups{First: p.groups.First, Last: p.groups.Last}
	if n := len(p.spans); n > 0 {
		piece.First = p.spans[n-1].groups.Last + 1
	}
	piece.Last = min(piece.Last, piece.First+step-1)
	if err := snapshot.Restore(ctx, w.options.Blobs, m, p.operator, piece, p.backend); err != nil {
		p.drop() // a piece may be partially loaded
		return false, err
	}
	if n := len(p.spans); n > 0 && p.spans[n-1].of.Meta.Checkpoint == m.Meta.Checkpoint {
		p.spans[n-1].groups.Last = piece.Last
	} else {
		p.spans = append(p.spans, aheadSpan{piece, m})
	}
	return false, nil
}

func (p *aheadPart) whole() bool {
	n := len(p.spans)
	return n > 0 && p.spans[n-1].groups.Last == p.groups.Last
}

// reach updates a whole part to a checkpoint. It can be retried after a failure.
func (p *aheadPart) reach(ctx context.Context, store blob.Store, m *snapshot.Manifest) error {
	for i := range p.spans {
		s := &p.spans[i]
		if s.of.Meta.Checkpoint == m.Meta.Checkpoint {
			continue
		}
		if err := snapshot.Since(ctx, store, s.of, m, p.operator, s.groups, p.backend); err != nil {
			return err
		}
		s.of = m
	}
	p.spans = append(p.spans[:0], aheadSpan{p.groups, m})
	return nil
}

// loadedAhead returns a task's preloaded state as of its starting checkpoint, or nil if there is none.
func (r *region) loadedAhead(op *jobgraph.Operator, groups snapshot.Groups) state.Backend {
	a := r.start.ahead
	if a == nil || r.start.Manifest == nil || r.start.Foreign {
		return nil
	}
	of := statePart{op.ID, groups}
	a.mu.Lock()
	p := a.parts[of]
	delete(a.parts, of)
	a.mu.Unlock()
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.backend == nil {
		return nil
	}
	err := errors.New("the state is still being preloaded")
	if p.whole() {
		err = p.reach(r.ctx, r.job.options.Blobs, r.start.Manifest)
	}
	if err != nil {
		r.job.options.Log.Info("discarding the preloaded state and loading the state again", "pipeline", r.start.Pipeline, "operator", op.ID, "reason", err)
		p.drop()
		return nil
	}
	p.backend.Advance(r.job.options.Clock().UnixMicro())
	return p.backend
}
