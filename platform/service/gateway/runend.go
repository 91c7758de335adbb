package gateway

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/workflows"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// runEnd receives the reply with which an address announces the end of its run. It is opened before the run is read or
// started, so it cannot miss that reply.
type runEnd struct {
	target   *workflowTarget
	waiter   *waiter // nil if the request does not wait
	deadline time.Time
	close    func()
}

// watchEnd follows the pipeline's replies even if waitMs is 0.
func (g *Gateway) watchEnd(ctx context.Context, t *workflowTarget, waitMs uint32) (*runEnd, error) {
	wait := time.Duration(waitMs) * time.Millisecond
	if wait > MaxTimeout {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "%s: the wait exceeds the limit of %s", t.what, MaxTimeout), "repeat the request until the workflow has ended")
	}
	release, err := g.follow(ctx, t.pipeline)
	e := &runEnd{target: t, deadline: time.Now().Add(wait), close: release}
	if err != nil || wait == 0 {
		return e, err
	}
	name := committedPrefix + functions.RunEnd(t.pipeline.UID, t.address).Call
	if e.waiter, err = g.wait(name); err != nil {
		release()
		return nil, err
	}
	e.close = func() {
		g.give(name, e.waiter)
		release()
	}
	return e, nil
}

// await returns a run once it has ended, or unchanged at the deadline.
func (e *runEnd) await(ctx context.Context, w workflows.Workflow) (workflows.Workflow, error) {
	for e.waiter != nil && !w.Run.Ended() && w.Run.Key != "" { // without a key, a message has started it
		select {
		case a := <-e.waiter.answers:
			if ended, err := e.target.runOf(&a); err != nil || ended.Run.Created == w.Run.Created { // else it is another run of the ID
				return ended, err
			}
		case <-time.After(time.Until(e.deadline)):
			return w, nil
		case <-ctx.Done():
			return w, ctx.Err()
		}
	}
	return w, nil
}
