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
func (s *process) keepHouse(ctx context.Context, recovered *catalog.State) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	swept, released := map[string]sweepMark{}, map[string]releaseMark{}
	left := leftovers{server: s, clock: s.options.Clock}
	var clean *catalog.State // nothing was left to do behind this one
	var looked time.Time     // when definitions were swept last
	var trimmed time.Time    // when function messages were trimmed last
	led := s.node.Leads()    // then the start has done what a new leader does
	if led && s.verifyStore(ctx) == nil {
		s.sweepPipelines(ctx, recovered, swept) // a server in a crash loop never reaches the first tick
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !s.node.Leads() {
			led = false
			continue
		}
		if !led {
			// The last leader's checkpoints are to be seen before anything is swept.
			err := s.node.Barrier(ctx)
			if err == nil {
				err = s.found(ctx)
			}
			if err != nil {
				s.log().Warn("cannot initialize the new leader; retrying", "error", err)
				continue
			}
			led = true
		}
		if s.renewClaim(ctx, claimTimeout); s.foreignStore() != nil {
			continue
		}
		if now := s.options.Clock(); now.Sub(trimmed) >= trimMessagesEvery {
			trimmed = now
			if err := s.pipelines.TrimMessages(ctx); err != nil && !errors.Is(err, context.Canceled) {
				s.log().Warn("cannot delete old function messages; the deletion will be retried", "error", err)
			}
		}
		// Definitions are named by their content, so another cluster in the same store can use the same ones.
		if now := s.options.Clock(); left.exclusive && now.Sub(looked) >= definitionsEvery {
			looked = now
			if _, err := s.pipelines.Sweep(ctx, now); err != nil && !errors.Is(err, context.Canceled) {
				s.log().Warn("cannot delete the job graphs and files of old revisions; the deletion will be retried", "error", err)
			}
		}
		view := s.node.View()
		s.releaseRemoved(ctx, view, released)
		if view == clean && !left.due() {
			continue
		}
		err := left.sweep(ctx, view)
		if !backoff.Sleep(ctx, controller.SweepGrace) {
			return
		}
		done := s.sweepPipelines(ctx, view, swept)
		if err != nil && !errors.Is(err, context.Canceled) {
			s.log().Warn("cannot delete unreferenced files; the deletion will be retried", "error", err)
		}
		if clean = nil; done && err == nil {
			clean = view
		}
	}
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
func (s *process) sweepPipelines(ctx context.Context, view *catalog.State, swept map[string]sweepMark) (done bool) {
	done = true
	var (
		all  sync.WaitGroup
		mu   sync.Mutex // guards swept
		room = make(chan struct{}, sweepers)
	)
	pipelines := slices.Collect(view.Pipelines(""))
	for _, p := range pipelines {
		if _, exists := s.node.View().Pipeline(p.UID); !exists || p.Job.Last == nil {
			continue
		}
		leased := s.controller.Leased(ctx, p)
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
			_, err := s.sweep(ctx, view, p)
			mu.Lock()
			defer mu.Unlock()
			done = done && err == nil
			switch {
			case err == nil:
				swept[p.UID] = mark
			case !errors.Is(err, context.Canceled):
				s.log().Warn("cannot delete the files of old checkpoints; the deletion will be retried", "pipeline", catalog.Key(p.Namespace, p.Name), "error", err)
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
func (s *process) sweep(ctx context.Context, view *catalog.State, p *catalog.Pipeline) ([]string, error) {
	roots, err := s.controller.Roots(ctx, p)
	if err != nil {
		return nil, err
	}
	kept, err := s.savedManifests(ctx, view, p.UID)
	if err != nil {
		return nil, err
	}
	roots.Kept = append(roots.Kept, kept...)
	return snapshot.Sweep(ctx, s.blobs, roots)
}
