package controller

import (
	"context"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// merger compacts state below catalog.LevelWorkerStorage; from that level on, workers do. After a commit it merges
// beside the running job, one merge a pipeline at a time, and the result enters
// by the next manifest of the same attempt, or is dropped.
//
// A merge's object bears the id that follows the checkpoint it was made from, so
// the sweeper leaves it alone at first; but checkpoints may overtake a long merge.
// Then only this one knows that a manifest will name the object, or names it behind
// what the sweeper has read of the catalog. Another leader does not know that, and
// sweeps it: what was merged under an earlier leadership is never used.
type merger struct {
	mu    sync.Mutex // guards what follows
	jobs  map[string]*merging
	named map[string][]*merging // whose checkpoints are committed, and may be news to the sweeper
}

type merging struct {
	term    uint64 // of leadership, see Controller.term
	attempt uint64
	id      uint64         // that the merge's object bears
	part    *snapshot.Part // nil while it runs
	usedBy  uint64         // checkpoint whose manifest holds it; 0: none yet
}

// committed ends the merge that the checkpoint brought in and begins another if one is due.
func (c *Controller) mergeAfter(ctx context.Context, uid string, cp catalog.Checkpoint) {
	g, term := &c.merger, c.term.Load()
	g.mu.Lock()
	if m := g.jobs[uid]; m != nil {
		if m.term == term && m.attempt == cp.Attempt && (m.part == nil || m.usedBy != cp.ID) {
			g.mu.Unlock()
			return // still running, or waiting for the next manifest
		}
		delete(g.jobs, uid)
		if m.usedBy != 0 {
			g.named[uid] = append(g.named[uid], m)
		}
	}
	if c.workersOwnStorage() {
		g.mu.Unlock()
		return
	}
	m := &merging{term: term, attempt: cp.Attempt, id: cp.ID + 1}
	if g.jobs == nil {
		g.jobs, g.named = map[string]*merging{}, map[string][]*merging{}
	}
	g.jobs[uid] = m
	g.mu.Unlock()
	c.jobs.Go(func() {
		part := c.merge(ctx, uid, cp, m.id)
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.jobs[uid] != m {
			return
		}
		if part == nil {
			delete(g.jobs, uid)
			return
		}
		m.part = part
	})
}

// merge does what is due of a committed checkpoint; nil if nothing is or it failed.
func (c *Controller) merge(ctx context.Context, uid string, cp catalog.Checkpoint, id uint64) *snapshot.Part {
	manifest, err := c.readManifest(ctx, uid, cp)
	if err == nil {
		due := snapshot.PlanMerge(manifest)
		if p, ok := c.options.Node.View().Pipeline(uid); ok && p.Job.Revision != p.Current.Number {
			due = snapshot.KeepOldest(due) // workers load ahead what has changed since they began
		}
		if len(due) == 0 {
			return nil
		}
		var part *snapshot.Part
		part, err = snapshot.RunMerge(ctx, c.options.Blobs, snapshot.PartID{Pipeline: uid, Checkpoint: id, Attempt: cp.Attempt, Worker: snapshot.MergeWorker}, due)
		if err == nil {
			err = failpoint.Hit(failpoint.MergeWritten)
		}
		if err == nil {
			return part
		}
	}
	if ctx.Err() == nil {
		c.options.Log.Warn("failed to compact the state files", "pipeline", uid, "error", err)
	}
	return nil
}

// merged gives the finished merge of an attempt to the manifest of a checkpoint.
func (c *Controller) merged(uid string, attempt, checkpoint uint64) *snapshot.Part {
	g := &c.merger
	g.mu.Lock()
	defer g.mu.Unlock()
	m := g.jobs[uid]
	if m == nil || m.part == nil || m.attempt != attempt || m.term != c.term.Load() {
		return nil
	}
	m.usedBy = checkpoint
	return m.part
}

// merges tells whether a merge of an attempt waits for a manifest that takes it in.
func (c *Controller) merges(uid string, attempt uint64) bool {
	g := &c.merger
	g.mu.Lock()
	defer g.mu.Unlock()
	m := g.jobs[uid]
	return m != nil && m.part != nil && m.attempt == attempt && m.term == c.term.Load()
}

// MergesInFlight are ids whose objects the sweeper must leave alone, when `newest`
// is the last checkpoint of the catalog that it has read before.
func (c *Controller) MergesInFlight(uid string, newest uint64) (ids []uint64) {
	g := &c.merger
	g.mu.Lock()
	defer g.mu.Unlock()
	if m := g.jobs[uid]; m != nil {
		ids = append(ids, m.id)
	}
	news := slices.DeleteFunc(g.named[uid], func(m *merging) bool { return m.usedBy <= newest })
	for _, m := range news {
		ids = append(ids, m.id)
	}
	if len(news) == 0 {
		delete(g.named, uid)
	} else {
		g.named[uid] = news
	}
	return ids
}
