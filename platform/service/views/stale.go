package views

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// laggingAfter is how long, beyond its checkpoint interval, a pipeline can take to commit a change of its input views.
const laggingAfter = 10 * time.Second

// Stale returns the earliest reason why a view does not follow its input, or nil.
func (s *Service) Stale(ctx context.Context, v *pipelines.View) (out *weirv1.StaleView) {
	own, ok := s.options.Node.View().Pipeline(v.Pipeline.UID)
	if !ok || own.Hidden() || s.options.Uses == nil {
		return nil
	}
	report := func(p *catalog.Pipeline, reason string, since time.Time) {
		if out == nil || since.Before(out.GetSince().AsTime()) {
			out = &weirv1.StaleView{Pipeline: p.Name, Reason: reason, Since: timestamppb.New(since)}
		}
	}
	if leader, _ := s.options.Node.Leader(); leader == "" {
		report(own, "no leader", lastCommit(own))
	}
	seen := map[string]bool{own.UID: true}
	for queue := []*catalog.Pipeline{own}; len(queue) > 0; queue = queue[1:] {
		p := queue[0]
		uses, _ := s.options.Uses(ctx, p) // reading the view reports an unavailable store
		for _, in := range uses.ViewReads {
			if upstream, err := s.owner(ctx, name{p.Namespace, in.View}); errors.Is(err, catalog.ErrNotFound) {
				report(p, "missing input", lastCommit(p))
			} else if err == nil && !seen[upstream.UID] {
				seen[upstream.UID], queue = true, append(queue, upstream)
			}
		}
		switch since := s.tracker.receiving(p.UID, time.Time{}); {
		case p.Job.State == catalog.JobFailed:
			report(p, "failed", time.UnixMicro(p.Job.Since))
		case p.Job.State == catalog.JobStopped && !pipelines.Runs(p) && !s.cutsOver(p):
			report(p, "stopped", time.UnixMicro(p.Job.Since))
		case p.Job.Failures > 0 && p.Shown() != catalog.JobRunning && pipelines.Runs(p):
			report(p, "restarting", lastCommit(p))
		case !since.IsZero() && p.Job.State.Active() && lastCommit(p).Before(since) &&
			time.Since(since) > laggingAfter+time.Duration(p.Current.IntervalMs)*time.Millisecond:
			report(p, "lagging", since)
		}
	}
	return out
}

func lastCommit(p *catalog.Pipeline) time.Time {
	if p.Job.Last == nil {
		return time.UnixMicro(p.Current.Applied)
	}
	return time.UnixMicro(p.Job.Last.Time)
}
