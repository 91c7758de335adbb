package controller_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// countingStore counts the bytes that are read and written.
type countingStore struct {
	blob.Store
	bytes atomic.Int64
}

func (s *countingStore) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	info, err := s.Store.Put(ctx, name, r)
	s.bytes.Add(info.SizeBytes)
	return info, err
}

func (s *countingStore) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if info, err := s.Stat(ctx, name); err == nil && length < 0 {
		s.bytes.Add(info.SizeBytes - offset)
	} else {
		s.bytes.Add(length)
	}
	return s.Store.Get(ctx, name, offset, length)
}

// heldReads blocks ranged reads, which only compactions make while a job runs, until it is released.
type heldReads struct {
	blob.Store
	released *atomic.Bool
}

func (s heldReads) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	for length >= 0 && !s.released.Load() {
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
	return s.Store.Get(ctx, name, offset, length)
}

// step lets the sources read more rows of each split, and waits until they are published.
func (h *house) step(uid string, rows int64) catalog.Job {
	h.t.Helper()
	h.world.Allow(h.world.Allowed() + rows)
	return h.until(uid, "the rows are published", func(j catalog.Job) bool {
		return !j.Unpublished() && int64(len(h.visible())) == h.world.Allowed()*int64(h.world.Splits)
	})
}

// startGrowing starts a pipeline in which every row of a single split adds a key.
func (h *house) startGrowing() string {
	h.t.Helper()
	h.world.BatchRows = 1000
	g := graph()
	g.Stages[1].Operators[0].Key, g.Edges[0].Key = [][]string{{"seq"}}, []string{"seq"}
	uid := h.give(g, nil, false)
	h.until(uid, "the first commit", func(j catalog.Job) bool { return j.Last != nil })
	return uid
}

func TestTheControllersTrafficDoesNotGrowWithTheState(t *testing.T) {
	const steps = 14
	var traffic []int64
	for _, rows := range []int64{1000, 10_000} {
		open(t, runtimetest.NewWorld(1, steps*rows+1), inMemory(), func(t *testing.T, h *house) {
			uid := h.startGrowing()
			for range steps {
				if n := h.manifest(uid, *h.step(uid, rows).Last).LiveSegments(); n > snapshot.MaxLiveSegments {
					t.Fatalf("%d segments are live", n)
				}
			}
			traffic = append(traffic, h.through.bytes.Load())
		})
	}
	if traffic[1] > traffic[0]*5/4 {
		t.Errorf("the controller moved %d bytes, and %d with ten times the state", traffic[0], traffic[1])
	}
}

func TestTheSweeperKeepsTheObjectsOfARunningCompaction(t *testing.T) {
	const steps, rows = 40, 300
	slow := &slowMerges{Store: inMemory()}
	open(t, runtimetest.NewWorld(1, steps*rows+1), slow, func(t *testing.T, h *house) {
		uid := h.startGrowing()
		for range steps {
			h.step(uid, rows)
			h.sweep(uid)
			h.whole(uid)
		}
		h.step(uid, 1)
		j := h.state(uid, catalog.JobFinished)
		h.sweep(uid)
		h.whole(uid)
		if n := slow.written.Load(); n < 10 || j.Restarts != 0 {
			t.Errorf("compactions wrote %d volumes; %d restarts", n, j.Restarts)
		}
	})
}

func TestSourcesPauseWhileCompactionIsBehind(t *testing.T) {
	const step, rows = 500, 500 * (worker.PauseAtSegments + 10)
	store := heldReads{inMemory(), new(atomic.Bool)}
	open(t, runtimetest.NewWorld(1, rows), store, func(t *testing.T, h *house) {
		uid := h.startGrowing()
		for h.world.Allowed() < rows {
			h.world.Allow(h.world.Allowed() + step)
			<-time.After(200 * time.Millisecond)
		}
		live := h.manifest(uid, *h.job(uid).Last).LiveSegments()
		if live < worker.PauseAtSegments || live > worker.PauseAtSegments+1 || len(h.visible()) == rows {
			t.Fatalf("%d segments are live and %d rows visible", live, len(h.visible()))
		}
		store.released.Store(true)
		j := h.state(uid, catalog.JobFinished)
		if n := len(h.visible()); n != rows || j.Restarts != 0 {
			t.Errorf("%d rows are visible after %d restarts", n, j.Restarts)
		}
	})
}

func (h *house) applyRealSink(change func(*catalog.Revision)) string {
	h.t.Helper()
	g := graph()
	op := &g.Stages[1].Operators[1]
	op.Kind, op.Config = runtimetest.RealSink, []byte("{}")
	uid := h.give(g, change, false)
	h.until(uid, "the first commit", func(j catalog.Job) bool { return j.Last != nil })
	return uid
}

func TestABacklogDoesNotWaitForTheCheckpointInterval(t *testing.T) {
	const splits, rows = 4, 2000 // 80 times what a sink task buffers
	w := runtimetest.NewWorld(splits, rows+1)
	w.BufferRows = 100
	open(t, w, inMemory(), func(t *testing.T, h *house) {
		uid := h.applyRealSink(func(r *catalog.Revision) { r.IntervalMs = time.Hour.Milliseconds() })
		w.Allow(rows)
		h.until(uid, "the backlog is published", func(catalog.Job) bool { return len(h.visible()) >= splits*rows-w.BufferRows })
		w.Allow(rows + 1)
		j := h.state(uid, catalog.JobFinished)
		h.exact(splits * (rows + 1))
		if j.Restarts != 0 {
			t.Errorf("%d restarts", j.Restarts)
		}
	})
}

func TestOutputIsCommittedOnDemand(t *testing.T) {
	open(t, runtimetest.NewWorld(1, 100), inMemory(), func(t *testing.T, h *house) {
		uid := h.applyRealSink(func(r *catalog.Revision) { r.IntervalMs, r.PauseMs = 0, 0 })
		for range 50 {
			begin := time.Now()
			h.world.Allow(h.world.Allowed() + 1)
			h.shown(uid)
			if took := time.Since(begin); took > 25*time.Millisecond { // in virtual time
				t.Fatalf("row %d took %s", h.world.Allowed(), took)
			}
		}
		<-time.After(5 * time.Second)
		idle := h.job(uid)
		<-time.After(5 * time.Second)
		if j := h.job(uid); j.Newest != idle.Newest || j.Unpublished() {
			t.Errorf("an idle pipeline went from checkpoint %d to %+v", idle.Newest, j)
		}
	})
}
