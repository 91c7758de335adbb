package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// sweepEvery is how often files that no checkpoint needs any more are deleted.
const sweepEvery = 10 * time.Second

// definitionsEvery is how often graphs and pipeline files are looked through.
const definitionsEvery = 10 * time.Minute

// trimMessagesEvery is how often old function messages are deleted.
const trimMessagesEvery = time.Hour

// keepHouse deletes what is not needed any more, while this node leads. recovered is the catalog before this process has
// committed a checkpoint or served a reader.
func (c *controllerRole) keepHouse(ctx context.Context, recovered *catalog.State) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	swept, released := map[string]sweepMark{}, map[string]releaseMark{}
	left := leftovers{gc: c.gc, clock: c.options.Clock}
	var clean *catalog.State // nothing was left to do behind this one
	var looked time.Time     // when definitions were swept last
	var trimmed time.Time    // when function messages were trimmed last
	led := c.raft.Leads()    // then the start has done what a new leader does
	if led && c.ownership.verifyStore(ctx) == nil {
		c.gc.sweepPipelines(ctx, recovered, swept) // a server in a crash loop never reaches the first tick
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !c.raft.Leads() {
			led = false
			continue
		}
		if !led {
			// The last leader's checkpoints are to be seen before anything is swept.
			err := c.raft.Barrier(ctx)
			if err == nil {
				err = c.found(ctx)
			}
			if err != nil {
				c.log().Warn("cannot initialize the new leader; retrying", "error", err)
				continue
			}
			led = true
		}
		if c.ownership.renewClaim(ctx, claimTimeout); c.ownership.foreignStore() != nil {
			continue
		}
		if now := c.options.Clock(); now.Sub(trimmed) >= trimMessagesEvery {
			trimmed = now
			if err := c.services.pipelines.TrimMessages(ctx); err != nil && !errors.Is(err, context.Canceled) {
				c.log().Warn("cannot delete old function messages; the deletion will be retried", "error", err)
			}
		}
		// Definitions are named by their content, so another cluster in the same store can use the same ones.
		if now := c.options.Clock(); left.exclusive && now.Sub(looked) >= definitionsEvery {
			looked = now
			if _, err := c.services.pipelines.Sweep(ctx, now); err != nil && !errors.Is(err, context.Canceled) {
				c.log().Warn("cannot delete the job graphs and files of old revisions; the deletion will be retried", "error", err)
			}
		}
		view := c.raft.View()
		c.sources.releaseRemoved(ctx, view, released)
		if view == clean && !left.due() {
			continue
		}
		err := left.sweep(ctx, view)
		if !backoff.Sleep(ctx, controller.SweepGrace) {
			return
		}
		done := c.gc.sweepPipelines(ctx, view, swept)
		if err != nil && !errors.Is(err, context.Canceled) {
			c.log().Warn("cannot delete unreferenced files; the deletion will be retried", "error", err)
		}
		if clean = nil; done && err == nil {
			clean = view
		}
	}
}

// garbageCollector deletes the objects that no checkpoint, savepoint or reader requires.
type garbageCollector struct {
	*node
	raft      *raftNode
	objects   *objectStore
	ownership *ownership
	services  *services
}

// sweepers is how many pipelines are swept at a time: a sweep waits for the disk or the
// bucket most of the time, and jobs write new files meanwhile.
const sweepers = 8

// The sweeps of many pipelines are spread over sweepSpan, because they would otherwise delay all commits together.
const (
	sweepSpan     = sweepEvery / 2
	maxSweepPause = 50 * time.Millisecond
)

// sweepPipelines deletes files of pipelines that have other checkpoints or savepoints than
// when they were swept last. done: no pipeline has any left.
func (gc *garbageCollector) sweepPipelines(ctx context.Context, view *catalog.State, swept map[string]sweepMark) (done bool) {
	done = true
	var (
		all  sync.WaitGroup
		mu   sync.Mutex // guards swept
		room = make(chan struct{}, sweepers)
	)
	pipelines := slices.Collect(view.Pipelines(""))
	for _, p := range pipelines {
		if _, exists := gc.raft.View().Pipeline(p.UID); !exists || p.Job.Last == nil {
			continue
		}
		leased := gc.services.scheduler.Leased(ctx, p)
		mark := sweepMark{p.Job.Durable().ID, savepointsOf(view, p.UID), len(leased)}
		mu.Lock()
		done = done && len(leased) == 0 // a lease ends without a change in the catalog
		before := swept[p.UID] == mark
		mu.Unlock()
		if before {
			continue
		}
		if !backoff.Sleep(ctx, min(sweepSpan/time.Duration(len(pipelines)), maxSweepPause)) {
			all.Wait()
			return false
		}
		room <- struct{}{}
		all.Go(func() {
			defer func() { <-room }()
			_, err := gc.sweep(ctx, view, p)
			mu.Lock()
			defer mu.Unlock()
			done = done && err == nil
			switch {
			case err == nil:
				swept[p.UID] = mark
			case !errors.Is(err, context.Canceled):
				gc.log().Warn("cannot delete the files of old checkpoints; the deletion will be retried", "pipeline", catalog.Key(p.Namespace, p.Name), "error", err)
			}
		})
	}
	all.Wait()
	return done
}

// sweepMark is what a pipeline's files were swept behind.
type sweepMark struct {
	checkpoint uint64
	savepoints string
	leases     int
}

// savepointsOf names the savepoints whose files stand below a uid.
func savepointsOf(view *catalog.State, uid string) string {
	var ids strings.Builder
	for sp := range view.SavepointsOf(uid) {
		ids.WriteString(sp.ID + " ")
	}
	return ids.String()
}

// sweep deletes a pipeline's files that nothing names.
func (gc *garbageCollector) sweep(ctx context.Context, view *catalog.State, p *catalog.Pipeline) ([]string, error) {
	roots, err := gc.services.scheduler.Roots(ctx, p)
	if err != nil {
		return nil, err
	}
	kept, err := gc.savedManifests(ctx, view, p.UID)
	if err != nil {
		return nil, err
	}
	roots.Kept = append(roots.Kept, kept...)
	return snapshot.Sweep(ctx, gc.objects.blobs, roots)
}
