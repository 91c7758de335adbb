package runtime_test

import (
	"errors"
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

// gated forwards its first input, but only after it has received a given number of rows on the second.
type gated struct {
	ctx     *operator.Context
	missing int
}

var _ operator.Async = (*gated)(nil)

func (g *gated) Status() operator.Status { return operator.Status{BlockedInputs: min(g.missing, 1)} }

func (g *gated) Woken() error { return nil }

func (g *gated) Open(ctx *operator.Context) error { g.ctx = ctx; return nil }

func (g *gated) Process(input int, b *batch.Batch) error {
	if input == 0 && g.missing == 0 {
		return g.ctx.Output.Emit(0, b)
	}
	defer b.Release()
	if input == 0 {
		return errors.New("rows have come through a shut gate")
	}
	g.missing -= b.Len()
	return nil
}

func (g *gated) Watermark(input int, _ element.Watermark) error {
	if input == 0 && g.missing > 0 {
		return errors.New("event time has come through a shut gate")
	}
	return nil
}

func (*gated) Barrier(element.Barrier) (operator.Snapshot, error) { return operator.Snapshot{}, nil }
func (*gated) Timers(int64) error                                 { return nil }
func (*gated) EndOfInput(int) error                               { return nil }
func (*gated) Close() error                                       { return nil }

func TestRowsWaitAtAGateInTheirOrderAndACheckpointWaitsWithThem(t *testing.T) {
	const rows = 100
	columns := []string{runtimetest.Columns}
	source := func(id jobgraph.StageID, name string) jobgraph.Stage {
		return jobgraph.Stage{ID: id, Name: name, Parallelism: 1, Operators: []jobgraph.Operator{{ID: name, Kind: runtimetest.Source, Outputs: columns}}}
	}
	g := &jobgraph.Graph{
		Version: jobgraph.FormatVersion,
		Stages: []jobgraph.Stage{
			source(0, "rows"), source(1, "rules"),
			{ID: 2, Name: "middle", Parallelism: 1, Operators: []jobgraph.Operator{{
				ID: "middle", Kind: "gated", Inputs: []string{columns[0], columns[0]}, Outputs: columns, Upstream: []jobgraph.Port{{Operator: -1}, {Operator: -1, Output: 1}},
			}}},
			{ID: 3, Name: "sink", Parallelism: 1, Operators: []jobgraph.Operator{{ID: "sink", Kind: runtimetest.Sink, Inputs: columns, Upstream: []jobgraph.Port{{Operator: -1}}}}},
		},
		Edges: []jobgraph.Edge{
			{From: 0, To: 2, Partitioning: jobgraph.Forward, Schema: columns[0]},
			{From: 1, To: 2, Input: 1, Partitioning: jobgraph.Broadcast, Schema: columns[0]},
			{From: 2, To: 3, Partitioning: jobgraph.Forward, Schema: columns[0]},
		},
	}
	w := runtimetest.NewWorld(1, 1<<40)
	w.BatchRows = 5
	w.Before = func(id operator.Identity, _ int) error {
		if id.Operator == "rules" {
			<-time.After(100 * time.Millisecond)
		}
		return nil
	}
	synctest.Test(t, func(t *testing.T) {
		run := workertest.New(t, g, memblob.New(memblob.Options{}), func(kind string) (operator.Operator, error) {
			if kind == "gated" {
				return &gated{missing: w.BatchRows}, nil
			}
			return w.NewOperator(kind)
		})
		run.Start()
		defer run.Worker.Close()
		w.Allow(rows)
		<-time.After(50 * time.Millisecond)
		id := run.Trigger() // the rows that open the gate are in flight, and arrive before the barrier
		<-time.After(time.Second)
		if !run.Commit(id) {
			t.Fatalf("checkpoint %d waits for %v; failures: %v", id, run.Worker.Job(workertest.UID).Waiting(), run.Heard().Failures)
		}
		run.Notice()
		<-time.After(5 * time.Second)
		last := run.Trigger()
		<-time.After(time.Second)
		if !run.Commit(last) {
			t.Fatal("the next checkpoint is not acknowledged")
		}
		run.Notice()
		synctest.Wait()
		seen := w.Visible("sink")[0]
		for i, row := range seen {
			if row.Seq != int64(i) {
				t.Fatalf("row %d is at %d", row.Seq, i)
			}
		}
		if len(seen) != rows {
			t.Errorf("%d rows are visible, want %d", len(seen), rows)
		}
		run.Kill()
	})
}
