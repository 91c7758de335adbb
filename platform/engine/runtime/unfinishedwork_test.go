package runtime_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// busyHop reports unfinished work until its second barrier.
type busyHop struct {
	hop
	status  operator.Status
	waiting int64
}

func (h *busyHop) Woken() error            { return nil }
func (h *busyHop) Status() operator.Status { return h.status }

func (h *busyHop) Barrier(b element.Barrier) (operator.Snapshot, error) {
	if b.ID > 1 {
		h.status, h.waiting = operator.Status{}, 0
	}
	h.ctx.Meter.MessagesWaiting.Store(h.waiting)
	return h.hop.Barrier(b)
}

// Without further input, only the timer of its last checkpoint wakes a job.
func TestACheckpointWithUnfinishedWorkIsDueImmediately(t *testing.T) {
	for name, c := range map[string]struct {
		rows int64
		op   *busyHop
	}{
		"feedback in flight": {rows: 5, op: &busyHop{}}, // the last row takes 28 hops of 1 ms
		"pending call":       {op: &busyHop{status: operator.Status{Pending: 1}}},
		"backpressure":       {op: &busyHop{status: operator.Status{Full: true}}},
		"queued message":     {op: &busyHop{waiting: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := runtimetest.NewWorld(1, 100)
				run := workertest.New(t, round(1, 1), memblob.New(memblob.Options{}), func(kind string) (operator.Operator, error) {
					if kind == "hop" {
						return c.op, nil
					}
					return w.NewOperator(kind)
				})
				w.Allow(c.rows)
				run.Start()
				defer run.Worker.Close()
				nextTimer := func() int64 {
					id := run.Trigger()
					if time.Sleep(time.Second); !run.Commit(id) {
						t.Fatalf("checkpoint %d is not acknowledged", id)
					}
					run.Notice()
					return run.Last.NextTimers().Processing
				}
				time.Sleep(5 * time.Millisecond)
				if at := nextTimer(); at <= 0 || at > time.Now().UnixMicro() {
					t.Errorf("with unfinished work, the next timer is at %d, want a due timer", at)
				}
				if at := nextTimer(); at != snapshot.NoTimer {
					t.Errorf("without work, the next timer is at %d, want none", at)
				}
			})
		})
	}
}
