package sink

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
)

func TestOnlyASteadyTrickleDelaysTheCheckpointRequest(t *testing.T) {
	inFlight, committed, restored := &epoch{report: true}, &epoch{report: true, committed: true}, &epoch{}
	for _, c := range []struct {
		name, id string
		last     *epoch
		batches  []int
		delayed  bool
	}{
		{"trickle", "out", inFlight, []int{1, 48}, true},
		{"enough rows in two tasks", "out", inFlight, []int{1, 49}, false},
		{"after the commit", "out", committed, []int{1, 1}, false},
		{"after a restore", "out", restored, []int{1}, false},
		{"replies to calls", "replies", inFlight, []int{1}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int64
			o := New(Deps{AwaitedID: "replies"})
			o.committer = &committer{epochs: []*epoch{c.last}}
			o.ctx = &operator.Context{
				Identity: operator.Identity{Operator: c.id, Parallelism: 2},
				Checkpoints: &operator.CheckpointControl{Requested: func(r operator.CheckpointRequest) {
					if requests.Add(1); r.Awaited != (c.id == "replies") {
						t.Errorf("%s: the request is %+v", c.name, r)
					}
				}},
			}
			for _, rows := range c.batches {
				o.requestCheckpoint(rows)
			}
			if delayed := requests.Load() == 0; delayed != c.delayed {
				t.Errorf("%s: delayed is %t, expected %t", c.name, delayed, c.delayed)
			}
			time.Sleep(trickleDelay)
			synctest.Wait()
			if n := requests.Load(); n != 1 {
				t.Errorf("%s: %d requests after the delay, expected 1", c.name, n)
			}
		})
	}
}
