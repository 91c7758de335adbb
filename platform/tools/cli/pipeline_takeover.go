package cli

import (
	"context"
	"fmt"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
)

// takeoverTimeout limits how long an update waits for the new revision to take over.
const takeoverTimeout = 30 * time.Second

// takeoverPolling spaces out the status requests; a hot swap usually takes milliseconds.
var takeoverPolling = backoff.Policy{Initial: 5 * time.Millisecond, Max: 250 * time.Millisecond}

func noWaitFlag(cmd *cobra.Command, noWait *bool) {
	cmd.Flags().BoolVar(noWait, "no-wait", false, "return without waiting for the new revision to take over")
}

// awaitTakeover waits until the previous revision of an updated pipeline has stopped reading.
// Without it, a record that is published right after the update can still reach the old code.
// The update is already stored, so problems are warnings and not errors.
func (a *app) awaitTakeover(ctx context.Context, c *clients, applied *weirv1.Pipeline) {
	if !runsOldRevision(applied) {
		return
	}
	name, revision := applied.GetName(), applied.GetRevision()
	p := a.startProgress(waiting(fmt.Sprintf("waiting for revision %d to start running", revision)))
	now, err := c.pollTakeover(ctx, applied)
	p.end()
	switch {
	case err != nil:
		a.caution(fmt.Sprintf("revision %d is stored, but is not running yet", revision), "for progress, run: weir pipeline status "+name)
	case now.GetRevision() != revision:
		a.caution(fmt.Sprintf("revision %d was superseded by revision %d", revision, now.GetRevision()), "see: weir pipeline revisions "+name)
	}
}

// awaitBackfill waits until a backfill has replaced the original pipeline.
func (a *app) awaitBackfill(ctx context.Context, c *clients, next *weirv1.Pipeline) {
	p := a.startProgress(waiting("waiting for the backfill"))
	ctx, cancel := context.WithTimeout(ctx, takeoverTimeout)
	defer cancel()
	done := false
	for retry := takeoverPolling.Start(); !done && retry.Wait(ctx); {
		r, err := c.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: next.GetNamespace(), Name: next.GetReplaces()}))
		done = err == nil && r.Msg.GetStatus().GetPipeline().GetUid() == next.GetUid()
	}
	if p.end(); !done {
		a.caution("the backfill is still in progress, and the previous revision is running", "for progress, run: weir pipeline status "+next.GetName())
	}
}

// pollTakeover returns the pipeline once the applied revision has taken over or was superseded.
func (c *clients) pollTakeover(ctx context.Context, applied *weirv1.Pipeline) (*weirv1.Pipeline, error) {
	ctx, cancel := context.WithTimeout(ctx, takeoverTimeout)
	defer cancel()
	for retry := takeoverPolling.Start(); retry.Wait(ctx); {
		r, err := c.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: applied.GetNamespace(), Name: applied.GetName()}))
		if err != nil {
			return nil, err
		}
		now := r.Msg.GetStatus().GetPipeline()
		if now.GetRevision() > applied.GetRevision() || now.GetRevision() == applied.GetRevision() && !runsOldRevision(now) {
			return now, nil
		}
	}
	return nil, ctx.Err()
}

// runsOldRevision reports whether tasks of an earlier revision may still be reading records.
func runsOldRevision(p *weirv1.Pipeline) bool {
	if p.GetRunningRevision() == 0 || p.GetRunningRevision() == p.GetRevision() {
		return false
	}
	return p.GetState() == "starting" || p.GetState() == "running" || p.GetState() == "stopping"
}
