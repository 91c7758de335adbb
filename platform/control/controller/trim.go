package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// SweepGrace is how long a checkpoint remains readable after it is dropped. On-demand checkpoints replace each
	// other within milliseconds, and a reader of views requires time for a lookup, or to take a lease.
	SweepGrace = 2 * time.Second
	trimEvery  = 3 * time.Second
)

// Roots returns what the garbage collector must keep for the checkpoints of a pipeline that has any. The caller adds
// the savepoints.
//
// Only objects up to the durable checkpoint are collected, as if it were the last one. A fold of any later checkpoint
// therefore finds its objects, in the log and in the bucket.
func (c *Controller) Roots(ctx context.Context, p *catalog.Pipeline) (snapshot.Roots, error) {
	durable := p.Job.Durable()
	roots := snapshot.Roots{Pipeline: p.UID, Newest: durable.ID}
	if p.Job.State.HasTasks() {
		roots.Live = []uint64{p.Job.Attempt}
	}
	if p.Job.Unfolded() {
		roots.Live = append(roots.Live, durable.Attempt)
	}
	for i, cp := range slices.Concat([]catalog.Checkpoint{*p.Job.Last}, p.Job.Retained, c.Leased(ctx, p)) {
		m, err := c.readManifest(ctx, p.UID, cp)
		if i > len(p.Job.Retained) && (errors.Is(err, blob.ErrNotFound) || err != nil && cp.Logged) {
			continue // the lease began too late, or the checkpoint log is gone
		}
		if err != nil {
			return roots, fmt.Errorf("cannot read the manifest of checkpoint %d: %w", cp.ID, err)
		}
		roots.Kept, roots.KeptNames = append(roots.Kept, m), append(roots.KeptNames, ManifestName(p.UID, cp))
	}
	return roots, nil
}

// Leased returns the checkpoints of a pipeline that are kept only for the readers of its views.
func (c *Controller) Leased(ctx context.Context, p *catalog.Pipeline) []catalog.Checkpoint {
	if c.options.Leased == nil {
		return nil
	}
	return slices.DeleteFunc(c.options.Leased(ctx, p.UID), func(cp catalog.Checkpoint) bool {
		return cp == *p.Job.Last || slices.Contains(p.Job.Retained, cp)
	})
}

// trimmer collects the garbage in the checkpoint log.
type trimmer struct {
	controller *Controller
	trimmed    map[string]trimMark
	clean      *catalog.State // nothing was left to delete for this one
}

// trimMark changes whenever a pipeline's objects in the log can become garbage.
type trimMark struct {
	durable uint64
	logged  bool
	running bool
}

func (t *trimmer) run(ctx context.Context) {
	o := &t.controller.options
	if !o.Node.Leads() || o.Node.View() == t.clean {
		return
	}
	if err := t.trim(ctx); err != nil && ctx.Err() == nil && o.Tier.Available() {
		o.Log.Warn("failed to trim the checkpoint log; retrying", "error", err)
	}
}

func (t *trimmer) trim(ctx context.Context) error {
	o := &t.controller.options
	view := o.Node.View()
	names, err := o.Tier.Log().Names(ctx)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		// A pipeline exists before its objects do, so after the barrier, one that is missing has been deleted.
		if err := o.Node.Barrier(ctx); err != nil {
			return err
		}
		if view = o.Node.View(); !backoff.Sleep(ctx, SweepGrace) {
			return ctx.Err()
		}
	}
	byPipeline := map[string][]string{}
	for _, name := range names {
		uid, _, _ := strings.Cut(name, "/")
		byPipeline[uid] = append(byPipeline[uid], name)
	}
	trimmed, leased := map[string]trimMark{}, false
	for uid, garbage := range byPipeline {
		var mark trimMark
		if p, ok := view.Pipeline(uid); ok {
			mark = trimMark{p.Job.Durable().ID, p.Job.Last != nil && p.Job.Last.Logged, p.Job.State.HasTasks()}
			// Without a logged checkpoint, no fold follows that would trigger another check for late writes.
			if p.Job.Last == nil || mark.logged && t.trimmed[uid] == mark {
				trimmed[uid] = mark
				continue
			}
			roots, failure := t.controller.Roots(ctx, p)
			if failure != nil {
				err = errors.Join(err, failure)
				continue
			}
			garbage = snapshot.PlanSweep(roots, garbage)
			leased = leased || len(roots.Kept) > 1+len(p.Job.Retained)
		}
		if o.Ownership != nil && len(garbage) > 0 {
			if failure := o.Ownership.Permit(ctx); failure != nil {
				return failure
			}
		}
		if failure := o.Tier.Log().Delete(ctx, garbage); failure != nil {
			return failure
		}
		trimmed[uid] = mark
	}
	if t.trimmed = trimmed; err == nil && !leased {
		t.clean = view
	}
	return err
}
