package runtime_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// stretching multiplies watermarks.
type stretching struct {
	gated
	factor int64
}

func (s *stretching) Watermark(_ int, w element.Watermark) error {
	return s.ctx.Output.Watermark(element.Watermark{Time: w.Time * s.factor})
}

// aligned counts the rows of two inputs, and checks their order.
type aligned struct {
	gated
	rows [2]atomic.Int64
}

func (*aligned) AlignsInputs() bool { return true }

func (a *aligned) Process(input int, b *batch.Batch) error {
	defer b.Release()
	if got, want := b.Columns[1].IntAt(0), a.rows[input].Add(1)-1; got != want {
		return fmt.Errorf("input %d delivered row %d, want %d", input, got, want)
	}
	return nil
}

func twoInputs() *jobgraph.Graph {
	g, columns := &jobgraph.Graph{Version: jobgraph.FormatVersion}, []string{runtimetest.Columns}
	for i, name := range []string{"fast", "slow"} {
		g.Stages = append(g.Stages, jobgraph.Stage{ID: jobgraph.StageID(i), Name: name, Parallelism: 1, Operators: []jobgraph.Operator{
			{ID: name, Kind: runtimetest.Source, Outputs: columns},
			{ID: name + "-time", Kind: "stretching", Inputs: columns, Outputs: columns, Upstream: []jobgraph.Port{{}}},
		}})
		g.Edges = append(g.Edges, jobgraph.Edge{From: jobgraph.StageID(i), Operator: 1, To: 2, Input: i, Partitioning: jobgraph.Forward, Schema: columns[0]})
	}
	g.Stages = append(g.Stages, jobgraph.Stage{ID: 2, Name: "join", Parallelism: 1, Operators: []jobgraph.Operator{{
		ID: "join", Kind: "aligned", Inputs: []string{columns[0], columns[0]}, Upstream: []jobgraph.Port{{Operator: -1}, {Operator: -1, Output: 1}},
	}}})
	return g
}

// For two seconds of virtual time, one source can read a row per millisecond, and the other a row every four.
func TestAnInputWaitsOnlyForABacklogThatAdvances(t *testing.T) {
	for _, c := range []struct {
		name        string
		perRow      time.Duration // of event time
		stallsAt    int64
		checkpoints int
		least, most int64 // rows of the fast input
	}{
		{name: "backlog", perRow: time.Second, least: 480, most: 520},
		{name: "checkpoints", perRow: time.Second, checkpoints: 15, least: 480, most: 540},
		{name: "real time", perRow: 4 * time.Millisecond, least: 1980, most: 2000},
		{name: "stall", perRow: time.Second, stallsAt: 100, least: 1450, most: 1650},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, join, end := runtimetest.NewWorld(1, 1<<40), new(aligned), time.Now().Add(2*time.Second)
				w.BatchRows = 1
				w.Before = func(id operator.Identity, _ int) error {
					switch {
					case id.Operator == "fast":
						<-time.After(time.Millisecond)
					case c.stallsAt > 0 && join.rows[1].Load() >= c.stallsAt:
						<-time.After(2 * time.Second)
					default:
						<-time.After(4 * time.Millisecond)
					}
					return nil
				}
				run := workertest.New(t, twoInputs(), memblob.New(memblob.Options{}), func(kind string) (operator.Operator, error) {
					switch kind {
					case "aligned":
						return join, nil
					case "stretching":
						return &stretching{factor: c.perRow.Microseconds()}, nil
					}
					return w.NewOperator(kind)
				})
				run.Start()
				defer run.Worker.Close()
				defer run.Kill()
				w.Allow(1 << 20)
				r := rand.New(rand.NewPCG(1, 2))
				for range c.checkpoints {
					<-time.After(time.Duration(r.Int64N(int64(100 * time.Millisecond))))
					id := run.Trigger()
					if <-time.After(10 * time.Millisecond); !run.Commit(id) {
						t.Fatalf("checkpoint %d was delayed; failures: %v", id, run.Heard().Failures)
					}
					run.Notice()
				}
				<-time.After(time.Until(end))
				if got := join.rows[0].Load(); got < c.least || got > c.most || len(run.Heard().Failures) > 0 {
					t.Errorf("got %d rows, want %d to %d; failures: %v", got, c.least, c.most, run.Heard().Failures)
				}
			})
		})
	}
}
