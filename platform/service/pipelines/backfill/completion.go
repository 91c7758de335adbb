package backfill

import (
	"context"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Suffix is appended to the name of a backfill pipeline, and to that of the replaced pipeline until it is deleted.
const Suffix = "-next"

// completionWait is how long a change waits for a backfill that has already taken over.
var completionWait = backoff.Policy{Initial: 20 * time.Millisecond, Max: 250 * time.Millisecond, Timeout: 30 * time.Second}

// remove deletes a pipeline that has been replaced. It first releases what the copies of its sources hold in external
// systems, since nothing else refers to them.
func (s *Service) remove(ctx context.Context, state *catalog.State, replaced *catalog.Pipeline) error {
	if replaced.Dropped {
		if _, reserved := s.reserved.Load(replaced.UID); reserved {
			return nil
		}
		if replaced.KeepsRows && s.retains(ctx, replaced) {
			return nil
		}
		_, err := s.RemoveDropped(ctx, replaced) // the warnings are logged
		return err
	}
	next, ok := state.PipelineNamed(replaced.Namespace, strings.TrimSuffix(replaced.Name, Suffix))
	if ok {
		if err := s.supersede(ctx, next); err != nil { // the backfill must complete anyway
			s.Options.Topics.Log().Warn("cannot mark the dead letters from before a backfill as replayed; do not replay them", "pipeline", catalog.Key(next.Namespace, next.Name), "error", err)
		}
	}
	if ok && s.Options.Release != nil {
		original, err := s.Graph(ctx, replaced)
		final, finalErr := s.Graph(ctx, next)
		if err == nil && finalErr == nil && len(DifferencesOf(final)) > 0 {
			copies := copiedSources(original, len(next.Current.Widths))
			s.Options.Release(ctx, next, copies, nil)
			s.Options.Release(ctx, next, unshared(copies), nil)
		}
	}
	_, err := s.Remove(ctx, replaced) // the warnings are logged
	return err
}

// retentionCheck is how often the pending rows of a dropped pipeline are counted.
const retentionCheck = 15 * time.Second

// retention is the reason why a dropped pipeline has not been deleted.
type retention struct {
	reason  error
	checked time.Time
}

// retains reports whether deleting a dropped pipeline could discard pending rows.
func (s *Service) retains(ctx context.Context, p *catalog.Pipeline) bool {
	if r, ok := s.retained.Load(p.UID); ok && time.Since(r.(retention).checked) < retentionCheck {
		return true
	}
	reason := s.CheckDeletion(ctx, p, "weir pipeline delete --accept-data-loss")
	if s.retained.Delete(p.UID); reason != nil {
		s.retained.Store(p.UID, retention{reason, time.Now()})
	}
	return reason != nil
}

// Retention returns why a dropped pipeline has not been deleted, or nil if no reason is known.
func (s *Service) Retention(uid string) error {
	if r, ok := s.retained.Load(uid); ok {
		return r.(retention).reason
	}
	return nil
}

// Reserve leaves the deletion of a pipeline that is about to be dropped to the caller, which can then report its warnings. After
// release is called, Run deletes it if it still exists.
func (s *Service) Reserve(uid string) (release func()) {
	s.reserved.Store(uid, true)
	return func() { s.reserved.Delete(uid) }
}

// RemoveDropped deletes a pipeline that a change set has dropped, and that has stopped.
func (s *Service) RemoveDropped(ctx context.Context, p *catalog.Pipeline) (warnings []string, _ error) {
	if err := s.DropFunctionTopics(ctx, p.Namespace, p.Name); err != nil {
		return nil, err
	}
	return s.Remove(ctx, p)
}

// AwaitCompletion waits until the last backfill of a pipeline has written its differences and the pipeline that it
// replaced is deleted. It gives up if the pipeline does not run or that takes too long, and then reports whether
// differences are pending.
func (s *Service) AwaitCompletion(ctx context.Context, namespace, name string) (pending bool, err error) {
	for retry := completionWait.Start(); ; {
		state := s.Catalog()
		p, ok := state.PipelineNamed(namespace, name)
		if !ok {
			return false, nil
		}
		pending, err = s.HasDifferences(ctx, p)
		replaced, ok := state.PipelineNamed(namespace, name+Suffix)
		done := err == nil && !pending && (!ok || !replaced.Succeeded)
		stuck := (pending || err != nil) && (p.Desired != catalog.DesiredRunning || p.Job.State == catalog.JobFailed)
		if done || stuck || !retry.Wait(ctx) {
			return pending, err
		}
	}
}

// HasDifferences reports whether the last backfill of a pipeline has yet to correct its sinks.
func (s *Service) HasDifferences(ctx context.Context, p *catalog.Pipeline) (bool, error) {
	g, err := s.Graph(ctx, p)
	if err != nil || len(DifferencesOf(g)) == 0 {
		return false, err
	}
	m, err := s.lastManifest(ctx, p)
	return err == nil && Pending(m), err
}
