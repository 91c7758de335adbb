package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of the checkpoint log; see docs/internals/commits.md.
const (
	foldCheckEvery = 500 * time.Millisecond
	// foldAtBytes is how much a pipeline can add to the log before it is folded ahead of the interval.
	foldAtBytes      = 64 << 20
	useFoldedTimeout = 250 * time.Millisecond
	// maxFoldDelay is how many intervals a pipeline can use the log without a successful fold. The limit keeps one
	// pipeline from filling the log for all.
	maxFoldDelay = 6
	maxFolds     = 8 // concurrent ones
	foldTimeout  = time.Minute
)

// folder tracks the pipelines whose last checkpoint exists only in the log.
type folder struct {
	mu       sync.Mutex // guards the fields below and those of each backlog
	unfolded catalog.Selection
	backlog  map[string]*backlog
	running  int
}

type backlog struct {
	used    catalog.Digest // the last durable checkpoint that useFolded has read
	since   time.Time      // no logged checkpoint that is older than this is waiting
	bytes   int64          // added to the log since the last fold started
	retryAt time.Time
	running bool
}

// onDemandCPUs returns 0 while every checkpoint would cause requests to a bucket.
func (c *Controller) onDemandCPUs() int {
	if c.options.Tier != nil && !c.options.Tier.Available() {
		return 0
	}
	return c.options.OnDemandCPUs
}

// canLog reports whether the next checkpoint of a pipeline can be stored in the log.
func (c *Controller) canLog(uid string) bool {
	if c.options.Tier == nil || !c.options.Tier.Available() {
		return false
	}
	c.folder.mu.Lock()
	defer c.folder.mu.Unlock()
	b := c.folder.backlog[uid]
	return b == nil || time.Since(b.since) < maxFoldDelay*c.options.Interval
}

// add counts bytes that a pipeline has written to the log.
func (f *folder) add(uid string, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if b := f.backlog[uid]; b != nil {
		b.bytes += bytes
	}
}

// prepareLog keeps the log available. Followers do so too, so that they can use it as soon as they lead.
func (c *Controller) prepareLog(ctx context.Context) func() {
	reported := false
	return func() {
		if c.options.Tier.Available() {
			return
		}
		err := c.options.Tier.Prepare(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil && !reported:
			c.options.Log.Warn("the checkpoint log is unavailable; falling back to writing checkpoints to the bucket at the default interval", "interval", c.options.Interval, "error", err)
		case err == nil && reported:
			c.options.Log.Info("the checkpoint log is available again; checkpoints are now taken on demand")
		}
		reported = err != nil
	}
}

// runLog starts the tasks that maintain the checkpoint log.
func (c *Controller) runLog(ctx context.Context) {
	every := func(period time.Duration, task func()) {
		c.jobs.Go(func() {
			tick := time.NewTicker(period)
			defer tick.Stop()
			for {
				task()
				select {
				case <-tick.C:
				case <-ctx.Done():
					return
				}
			}
		})
	}
	every(foldCheckEvery, c.prepareLog(ctx))
	every(foldCheckEvery, func() { c.startFolds(ctx) })
	t := &trimmer{controller: c}
	every(trimEvery, func() { t.run(ctx) })
}

// FoldAll copies every checkpoint that exists only in the log to the bucket, after Run has returned. It repeats that until
// none is left, because commits and folds that Run proposed can still be applied.
func (c *Controller) FoldAll(ctx context.Context) error {
	for {
		if err := c.options.Node.Barrier(ctx); err != nil {
			return err
		}
		var folds errgroup.Group
		folds.SetLimit(maxFolds)
		done := true
		for p := range c.options.Node.View().Pipelines("") {
			if p.Job.Unfolded() {
				done = false
				folds.Go(func() error {
					_, err := c.fold(ctx, p.UID, *p.Job.Last)
					return err
				})
			}
		}
		if err := folds.Wait(); done || err != nil && !errors.Is(err, catalog.ErrStale) {
			return err
		}
	}
}

// startFolds starts the folds that are due.
func (c *Controller) startFolds(ctx context.Context) {
	f, now, next := &c.folder, time.Now(), map[string]*backlog{}
	f.mu.Lock()
	defer f.mu.Unlock()
	if !c.options.Node.Leads() {
		f.backlog = nil
		return
	}
	for p := range f.unfolded.Update(c.options.Node.View(), func(p *catalog.Pipeline) bool { return p.Job.Unfolded() }) {
		b := f.backlog[p.UID]
		if b == nil {
			b = &backlog{since: now}
		}
		next[p.UID] = b
		due := now.Sub(b.since) >= c.options.Interval || b.bytes >= foldAtBytes || !p.Job.State.HasTasks()
		if due && !b.running && f.running < maxFolds && !now.Before(b.retryAt) {
			b.running, b.bytes = true, 0
			f.running++
			c.jobs.Go(func() { c.foldBacklog(ctx, p, b, now) })
		}
	}
	f.backlog = next
}

func (c *Controller) foldBacklog(ctx context.Context, p *catalog.Pipeline, b *backlog, started time.Time) {
	_, err := c.fold(ctx, p.UID, *p.Job.Last)
	failed := err != nil && ctx.Err() == nil && !errors.Is(err, catalog.ErrStale) && !errors.Is(err, catalog.ErrNotFound)
	if failed {
		c.options.Log.Warn("failed to copy a checkpoint to the bucket; retrying", "pipeline", catalog.Key(p.Namespace, p.Name), "error", err)
	}
	c.folder.mu.Lock()
	defer c.folder.mu.Unlock()
	c.folder.running--
	b.running = false
	if err == nil {
		b.since = started
	} else if failed {
		b.retryAt = time.Now().Add(c.options.Interval / 2)
	}
}

// fold copies a logged checkpoint to the bucket, records the copy in the catalog and returns it. Concurrent folds are
// harmless: the catalog accepts only one for each base, and the garbage collector removes the objects of the others.
func (c *Controller) fold(ctx context.Context, uid string, cp catalog.Checkpoint) (catalog.Checkpoint, error) {
	ctx, cancel := context.WithTimeout(ctx, foldTimeout)
	defer cancel()
	p, ok := c.options.Node.View().Pipeline(uid)
	if !ok {
		return cp, fmt.Errorf("cannot copy checkpoint %d to the object store for pipeline %s: %w", cp.ID, uid, catalog.ErrNotFound)
	}
	durable := p.Job.Durable()
	if durable.ID == cp.ID {
		return durable, nil
	}
	var base *snapshot.Manifest
	m, err := c.readManifest(ctx, uid, cp)
	if err == nil && durable.ID != 0 {
		base, err = c.readManifest(ctx, uid, durable)
	}
	if err != nil {
		return cp, err
	}
	digest, err := c.writeFolded(ctx, m, base)
	if err == nil {
		err = failpoint.Hit(failpoint.FoldWritten)
	}
	if err != nil {
		return cp, err
	}
	cp.Manifest, cp.Logged = catalog.Digest(digest), false
	_, err = c.options.Node.Propose(ctx, &catalog.FoldCheckpoint{At: c.options.Clock().UnixMicro(), UID: uid, Checkpoint: cp, Base: durable.ID})
	return cp, err
}

// writeFolded stores a manifest in the object store, together with everything that it refers to in the log.
func (c *Controller) writeFolded(ctx context.Context, m, base *snapshot.Manifest) (digest snapshot.Digest, err error) {
	if c.options.Tier != nil {
		if m, err = snapshot.Fold(ctx, c.options.Blobs, m, base, cmp.Or(c.options.VolumeBits, snapshot.DefaultVolumeBits)); err != nil {
			return digest, err
		}
	}
	_, digest, err = snapshot.WriteManifest(ctx, c.options.Blobs, m)
	return digest, err
}

// useFolded moves the retained output of a new manifest out of the log, once per fold. It can wait for the next fold, so
// a slow bucket delays the checkpoint by at most useFoldedTimeout.
func (c *Controller) useFolded(ctx context.Context, m *snapshot.Manifest) {
	p, ok := c.options.Node.View().Pipeline(m.Meta.Pipeline)
	if !ok || c.options.Tier == nil || !m.RetainsLogged() {
		return
	}
	durable := p.Job.Durable()
	c.folder.mu.Lock()
	b := c.folder.backlog[p.UID]
	due := b != nil && b.used != durable.Manifest
	if due {
		b.used = durable.Manifest
	}
	c.folder.mu.Unlock()
	if !due {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, useFoldedTimeout)
	defer cancel()
	if folded, err := c.readManifest(ctx, p.UID, durable); err == nil {
		m.UseFolded(folded)
	}
}
