package runtime_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// freezeCounter counts the generations that an operator has frozen and that have not been released.
type freezeCounter struct {
	operator.Operator
	held *atomic.Int64
}

func (c freezeCounter) Barrier(b element.Barrier) (operator.Snapshot, error) {
	s, err := c.Operator.Barrier(b)
	if s.Keyed != nil {
		c.held.Add(1)
		s.Keyed = countedGeneration{s.Keyed, c.held}
	}
	return s, err
}

type countedGeneration struct {
	state.Frozen
	held *atomic.Int64
}

func (g countedGeneration) Release() {
	g.held.Add(-1)
	g.Frozen.Release()
}

// A generation that is not released keeps the directory of state on disk.
func TestFrozenStateIsReleasedWheneverAnAttemptEndsUnderBackpressure(t *testing.T) {
	for delay := range 60 {
		w, held := runtimetest.NewWorld(1, 1<<40), new(atomic.Int64)
		w.BatchRows = 1
		w.Before = func(id operator.Identity, _ int) error {
			if id.Operator == "sink" {
				time.Sleep(2 * time.Millisecond)
			}
			return nil
		}
		w.Allow(1 << 40)
		counting := func() operator.Operator {
			op, _ := w.NewOperator(runtimetest.Count)
			return freezeCounter{op, held}
		}
		bubble(t, w, "own", counting, func(_ *testing.T, run *workertest.Run) {
			time.Sleep(20 * time.Millisecond)
			run.Trigger()
			time.Sleep(time.Duration(delay) * time.Millisecond)
		})
		if n := held.Load(); n != 0 {
			t.Errorf("%d generations remain if the attempt ends %d ms after the trigger", n, delay)
		}
	}
}
