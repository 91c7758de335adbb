package sink

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
)

// A checkpoint costs as much CPU time as about a thousand rows, so a slow but steady stream is committed in small
// batches, as in Nagle's algorithm. If a row arrives while a checkpoint is in flight, the sink requests the next one
// after trickleRows rows or after trickleDelay. Any other row requests a checkpoint immediately, so a client that waits
// for each result is not delayed.
const (
	trickleRows  = 100 // in all tasks together
	trickleDelay = 12 * time.Millisecond
)

// trickle is the output of the open epoch, for which a checkpoint request may be delayed.
type trickle struct {
	rows  int
	timer *time.Timer // nil unless the request is delayed
}

func (t *trickle) reset() {
	if t.timer != nil {
		t.timer.Stop()
	}
	*t = trickle{}
}

// requestCheckpoint is called for each batch of an on-demand sink. The lock is held.
func (o *Operator) requestCheckpoint(rows int) {
	t, request := &o.trickle, operator.CheckpointRequest{After: o.lastBarrier, Awaited: o.ctx.Operator == o.deps.AwaitedID}
	first := t.rows == 0
	t.rows += rows
	switch {
	case t.rows*o.ctx.Parallelism >= trickleRows:
	case t.timer != nil:
		return
	case first && !request.Awaited && o.committer.inFlight():
		t.timer = time.AfterFunc(trickleDelay, func() { o.ctx.Checkpoints.Request(request) })
		return
	}
	o.ctx.Checkpoints.Request(request)
}
