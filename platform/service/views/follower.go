package views

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A controller that does not lead reads views from its own catalog and cache. It relies on the leader for epochs, positions
// and leases.

const (
	// remoteLeaseAfter is the duration from which a read takes a lease on the leader. It is below controller.SweepGrace.
	remoteLeaseAfter = 500 * time.Millisecond
	// leaderTimeout is how much longer than its own limits the leader can take to answer.
	leaderTimeout = 5 * time.Second
)

// ServesReads reports whether this controller answers lookups and subscriptions itself.
func (s *Service) ServesReads() bool {
	leader, _ := s.options.Node.Leader()
	return s.options.Node.Leads() || s.options.LocalReads && leader != ""
}

// reach waits until the feed has a checkpoint that another controller has served, for at most leaderTimeout.
func (f *feed) reach(ctx context.Context, at position) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for ctx.Err() == nil {
		p, err := f.since(at)
		if err != nil || p.head.id != at.definition || p.head.position().checkpoint >= at.checkpoint || at.checkpoint&savepointBit != 0 {
			return
		}
		select {
		case <-p.advanced:
		case <-ctx.Done():
		}
	}
}

func (s *Service) holdOnLeader(ctx, life context.Context, all []*catalog.Pipeline, wait time.Duration) (held Held, err error) {
	r := &weirv1.HoldViewsRequest{Namespace: all[0].Namespace, After: afterOf(ctx).text, WaitMs: wait.Milliseconds()}
	groups, err := s.Related(ctx, all)
	if err == nil {
		r.Pipelines, err = json.Marshal(slices.Concat(groups...))
	}
	if err != nil {
		return held, err
	}
	if !Waits(ctx) && !slices.ContainsFunc(groups, func(g []*catalog.Pipeline) bool { return len(g) > 1 }) {
		lease := time.AfterFunc(remoteLeaseAfter, func() { _, _ = s.options.AskLeader(life, r) }) // without a leader, nothing is deleted
		context.AfterFunc(life, func() { lease.Stop() })
		return s.holdLocally(ctx, life, all, 0)
	}
	if Waits(ctx) {
		r.AfterMs = max(time.Until(afterOf(ctx).deadline).Milliseconds(), 0)
	}
	limited, stop := context.WithTimeout(ctx, wait+time.Duration(r.GetAfterMs())*time.Millisecond+leaderTimeout)
	defer stop()
	call, abort := context.WithCancel(life)
	defer context.AfterFunc(limited, abort)()
	m, err := s.options.AskLeader(call, r)
	switch {
	case err != nil && !Waits(ctx):
		return s.holdLocally(ctx, life, all, 0) // the latest checkpoints may be consistent
	case err != nil:
		return held, fmt.Errorf("cannot wait for the positions: %w: %w", raftmeta.ErrNotLeader, err)
	}
	if m.GetRedefined() {
		s.AwaitLeaderCatalog(ctx) // before the caller retries
	}
	if held, err = decodeHeld(m); err == nil && Waits(ctx) {
		err = s.awaitRevision(limited, m.GetRevision())
	}
	return held, err
}

func decodeHeld(m *weirv1.HoldViewsResponse) (Held, error) {
	held := newHeld()
	switch {
	case m.GetRedefined():
		return held, errRedefined
	case m.GetRejection() != "":
		return held, problem.Refuse(pipelines.ErrRefused, "%s", m.GetRejection())
	}
	for uid, text := range m.GetLagging() {
		held.Lagging[uid] = problem.Refuse(pipelines.ErrRefused, "%s", text)
	}
	return held, json.Unmarshal(m.GetPipelines(), &held.Pipelines)
}

// AwaitLeaderCatalog waits until the local catalog is as new as the leader's, for at most leaderTimeout.
func (s *Service) AwaitLeaderCatalog(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	if m, err := s.options.AskLeader(ctx, &weirv1.HoldViewsRequest{Pipelines: []byte("[]")}); err == nil {
		_ = s.awaitRevision(ctx, m.GetRevision()) // the caller continues with the older catalog
	}
}

func (s *Service) awaitRevision(ctx context.Context, revision uint64) error {
	current := s.options.Node.View().Revision
	if current >= revision {
		return nil
	}
	for u := range s.options.Node.Watch(ctx, current) {
		if u.State.Revision >= revision {
			return nil
		}
	}
	return fmt.Errorf("this controller's catalog is behind: %w", raftmeta.ErrNotLeader)
}

// ServeHold runs Hold for another controller, and keeps the leases until ctx ends.
func (s *Service) ServeHold(ctx context.Context, r *weirv1.HoldViewsRequest, send func(*weirv1.HoldViewsResponse) error) error {
	var all []*catalog.Pipeline
	if err := json.Unmarshal(r.GetPipelines(), &all); err != nil || slices.Contains(all, nil) {
		return problem.Refuse(catalog.ErrInvalid, "invalid list of pipelines")
	}
	for _, theirs := range all {
		if p, ok := s.options.Node.View().PipelineNamed(topics.Namespace(r.GetNamespace()), theirs.Name); !ok || !sameRevision(p, theirs) || p.Namespace != theirs.Namespace {
			return send(&weirv1.HoldViewsResponse{Redefined: true})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, MaxReadLease)
	defer cancel()
	positions := after{r.GetAfter(), time.Now().Add(time.Duration(r.GetAfterMs()) * time.Millisecond)}
	held, err := s.Hold(context.WithValue(ctx, afterKey{}, positions), ctx, all, time.Duration(r.GetWaitMs())*time.Millisecond)
	if err != nil {
		return send(&weirv1.HoldViewsResponse{Redefined: errors.Is(err, errRedefined), Rejection: err.Error()})
	}
	m := &weirv1.HoldViewsResponse{Revision: s.options.Node.View().Revision, Lagging: map[string]string{}}
	for uid, lag := range held.Lagging {
		if lag != nil {
			m.Lagging[uid] = lag.Error()
		}
	}
	if m.Pipelines, err = json.Marshal(held.Pipelines); err != nil {
		return err
	}
	if err := send(m); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-s.ctx.Done():
	}
	return nil
}
