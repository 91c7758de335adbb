package worker_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// delayed counts by key, and keeps some rows by timers.
func delayed(parallelism int) *jobgraph.Graph {
	framed := func(name string) []jobgraph.State {
		return []jobgraph.State{{Name: name, Kind: "value", Form: "framed", Codec: "bytes"}}
	}
	return &jobgraph.Graph{Version: jobgraph.FormatVersion, Stages: []jobgraph.Stage{
		{ID: 0, Name: "source", Parallelism: 2, Operators: []jobgraph.Operator{{ID: "source", Kind: runtimetest.Source, Outputs: columns}}},
		{ID: 1, Name: "count", Parallelism: parallelism, Operators: []jobgraph.Operator{{
			ID: "count", Kind: runtimetest.Count, Inputs: columns, Outputs: columns, Upstream: outside, Key: [][]string{{"key"}}, State: framed("n"),
		}}},
		{ID: 2, Name: "delay", Parallelism: parallelism, Operators: []jobgraph.Operator{{
			ID: "delay", Kind: runtimetest.Delay, Inputs: columns, Outputs: columns, Upstream: outside, Key: [][]string{{"seq"}}, State: framed("rows"),
		}, {ID: "sink", Kind: runtimetest.Sink, Inputs: columns, Upstream: []jobgraph.Port{{}}}}},
	}, Edges: []jobgraph.Edge{
		{From: 0, To: 1, Partitioning: jobgraph.Hash, Key: []string{"key"}, Schema: runtimetest.Columns},
		{From: 1, To: 2, Partitioning: jobgraph.Hash, Key: []string{"seq"}, Schema: runtimetest.Columns},
	}}
}

// A pipeline is rescaled repeatedly. While it runs, a varying share of the next tasks' state is preloaded from the latest checkpoint.
func TestPreloadedStateMatchesTheStartingCheckpoint(t *testing.T) {
	const splits, rows = 3, 600
	taken, anew := 0, 0
	for range 8 {
		seed := testseed.Next(t)
		t.Run(fmt.Sprintf("seed %x", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 1))
				w := runtimetest.NewWorld(splits, rows)
				run := workertest.New(t, delayed(2), memblob.New(memblob.Options{}), w.NewOperator)
				var opened atomic.Int64
				run.NewState = func(o state.Options) (state.Backend, error) {
					opened.Add(1)
					return arena.Open(o)
				}
				run.Start()
				defer run.Worker.Close()
				var next *jobgraph.Graph
				for allowed, ended := int64(0), false; !ended; {
					allowed += r.Int64N(50)
					w.Allow(allowed)
					<-time.After(time.Duration(r.IntN(400)) * time.Millisecond) // timers are due
					synctest.Wait()
					if ended = run.Heard().Ended; ended || r.IntN(4) > 0 {
						id := run.Trigger()
						synctest.Wait()
						if !run.Commit(id) {
							t.Fatalf("checkpoint %d is not acknowledged: %v", id, run.Heard().Failures)
						}
						run.Notice()
						synctest.Wait()
						run.LastSeen = true
					}
					if ended || run.Last == nil {
						continue
					}
					if next == nil {
						next = delayed(1 + r.IntN(5))
						run.Revision++
					}
					if r.IntN(2) == 0 {
						revision := run.Revision
						if r.IntN(8) == 0 {
							revision++ // a revision that never starts
						}
						if err := run.Worker.LoadAhead(t.Context(), worker.Next{
							UID: workertest.UID, Revision: revision, Graph: next, Here: func(int) bool { return true },
							Newest: func(context.Context) (*snapshot.Manifest, error) { return run.Last, nil },
						}); err != nil && !errors.Is(err, snapshot.ErrForgotten) { // a compaction can have started before the revision
							t.Fatal(err)
						}
					}
					if r.IntN(3) == 0 {
						run.Kill()
						run.SetGraph(next)
						before := opened.Load()
						run.Start()
						synctest.Wait()
						if opened.Load() == before {
							taken++
						} else {
							anew++
						}
						next = nil
					}
				}
				numbered(t, w, "sink", splits*rows)
				if late := w.Late(); len(late) > 0 {
					t.Errorf("rows behind their watermark: %v", late)
				}
			})
		})
	}
	if taken == 0 || anew == 0 {
		t.Errorf("%d starts had their state, %d had not", taken, anew)
	}
}
