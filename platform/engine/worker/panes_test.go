package worker_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// windowed returns a graph with two source tasks followed by keyed windows.
func windowed(parallelism int) *jobgraph.Graph {
	return &jobgraph.Graph{Version: jobgraph.FormatVersion, Stages: []jobgraph.Stage{
		{ID: 0, Name: "source", Parallelism: 2, Operators: []jobgraph.Operator{{ID: "source", Kind: runtimetest.Source, Outputs: columns}}},
		{ID: 1, Name: "hop", Parallelism: parallelism, Operators: []jobgraph.Operator{{
			ID: "hop", Kind: runtimetest.Hop, Inputs: columns, Outputs: columns, Upstream: outside, Key: [][]string{{"key"}},
			State: []jobgraph.State{{Name: "w", Kind: "aggregating", Form: jobgraph.InPanes, Codec: "bytes", Width: 16}},
		}, {ID: "sink", Kind: runtimetest.Sink, Inputs: columns, Upstream: []jobgraph.Port{{}}}}},
	}, Edges: []jobgraph.Edge{{From: 0, To: 1, Partitioning: jobgraph.Hash, Key: []string{"key"}, Schema: runtimetest.Columns}}}
}

func TestWindowsOnPanesAreExactThroughKillsAndOtherParallelism(t *testing.T) {
	const splits, rows = 4, 400
	want := map[runtimetest.Row]int{}
	for split := range splits {
		counts := map[[2]int64]int64{} // by key and end
		for seq := range int64(rows) {
			first := seq/runtimetest.HopSlide*runtimetest.HopSlide + runtimetest.HopSlide
			for end := first; end-runtimetest.HopSize <= seq; end += runtimetest.HopSlide {
				counts[[2]int64{runtimetest.KeyOf(split, seq), end}]++
			}
		}
		for at, n := range counts {
			want[runtimetest.Row{Key: at[0], Seq: at[1], N: n}]++
		}
	}
	for range 8 {
		seed := testseed.Next(t)
		t.Run(fmt.Sprintf("seed %x", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 1))
				if err := windowed(1).Validate(); err != nil {
					t.Fatal(err)
				}
				w := runtimetest.NewWorld(splits, rows)
				run := workertest.New(t, windowed(2), memblob.New(memblob.Options{}), w.NewOperator)
				run.Start()
				defer run.Worker.Close()
				for allowed, ended := int64(0), false; !ended; {
					allowed += r.Int64N(60)
					w.Allow(allowed)
					synctest.Wait()
					if f := run.Heard().Failures; len(f) > 0 {
						t.Fatal(f[0].Err)
					}
					if ended = run.Heard().Ended; ended || r.IntN(3) > 0 { // a final checkpoint contains the last rows
						id := run.Trigger()
						synctest.Wait()
						if !run.Commit(id) {
							t.Fatalf("checkpoint %d is not acknowledged", id)
						}
						run.Notice()
						synctest.Wait()
						run.LastSeen = true
					}
					if !ended && r.IntN(3) == 0 {
						run.Kill()
						run.SetGraph(windowed(1 + r.IntN(5)))
						run.Start()
						synctest.Wait()
					}
				}
				got := map[runtimetest.Row]int{}
				for _, row := range visible(w, "sink") {
					got[row]++
				}
				if !maps.Equal(got, want) {
					t.Errorf("%d results, want %d", len(got), len(want))
					for row := range want {
						if got[row] != 1 {
							t.Errorf("%+v comes %d times", row, got[row])
						}
					}
				}
				if late := w.Late(); len(late) > 0 {
					t.Errorf("late rows: %.3q", late)
				}
			})
		})
	}
}
