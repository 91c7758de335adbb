package runtime_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// lingering keeps its rows and stays awake until it is released.
type lingering struct {
	ctx      *operator.Context
	batches  []*batch.Batch
	released atomic.Bool
}

var _ operator.Async = (*lingering)(nil)

func (o *lingering) Open(ctx *operator.Context) error {
	o.ctx = ctx
	ctx.Wake()
	return nil
}

func (o *lingering) Process(_ int, b *batch.Batch) error {
	o.batches = append(o.batches, b)
	return nil
}

func (o *lingering) Woken() error {
	if <-time.After(10 * time.Millisecond); !o.released.Load() {
		o.ctx.Wake()
		return nil
	}
	for ; len(o.batches) > 0; o.batches = o.batches[1:] {
		if err := o.ctx.Output.Emit(0, o.batches[0]); err != nil {
			return err
		}
	}
	return nil
}

func (o *lingering) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}

func (o *lingering) Status() operator.Status { return operator.Status{Unfinished: len(o.batches) > 0} }

func (o *lingering) Watermark(int, element.Watermark) error { return nil }
func (o *lingering) Timers(int64) error                     { return nil }
func (o *lingering) EndOfInput(int) error                   { return nil }
func (o *lingering) Close() error                           { return nil }

func checkpointNow(t *testing.T, run *workertest.Run) {
	t.Helper()
	id := run.Trigger()
	for deadline := time.Now().Add(time.Second); !run.Commit(id); <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("checkpoint %d is not acknowledged", id)
		}
	}
	run.Notice()
}

func TestAnOperatorThatIsAlwaysAwakeDoesNotLetTriggersPileUp(t *testing.T) {
	bubble(t, runtimetest.NewWorld(1, 1), "own", func() operator.Operator { return &lingering{} }, func(t *testing.T, run *workertest.Run) {
		for range 20 * runtime.MaxControl {
			checkpointNow(t, run)
		}
	})
}

func TestAJobTakesCheckpointsUntilItsOperatorsHaveFinished(t *testing.T) {
	w, op := runtimetest.NewWorld(1, 3), &lingering{}
	w.Allow(3)
	bubble(t, w, "own", func() operator.Operator { return op }, func(t *testing.T, run *workertest.Run) {
		<-time.After(time.Second)
		if checkpointNow(t, run); run.Heard().Ended {
			t.Fatal("the job has ended while an operator holds rows")
		}
		op.released.Store(true)
		<-time.After(time.Second)
		checkpointNow(t, run)
		<-time.After(time.Second)
		if rows := w.Visible("sink")[0]; len(rows) != 3 || !run.Heard().Ended {
			t.Errorf("%d rows are visible, want 3; ended: %t", len(rows), run.Heard().Ended)
		}
	})
}
