package backfill

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// If a user has stopped the original, the catalog does not record that the cutover has stopped the backfill. Once the
// original runs again, that backfill would look as if a user had stopped it. The backfill is therefore paused only while the
// original is stopped, and is resumed first. Any leader can continue from each of these states.

// Resume starts a pipeline, and its backfill if that has paused for the cutover.
func (s *Service) Resume(ctx context.Context, r *weirv1.ResumePipelineRequest) (*weirv1.ResumePipelineResponse, error) {
	now, err := s.Control("resume", r.GetNamespace(), r.GetName(), func(p *catalog.Pipeline) (*weirv1.Pipeline, error) {
		if _, ok := s.Catalog().Successor(p); ok {
			s.pausing.Lock()
			defer s.pausing.Unlock()
			if err := s.unpause(ctx, p); err != nil {
				return nil, err
			}
		}
		return s.ResumePipeline(ctx, p, r)
	})
	if err != nil {
		return nil, err
	}
	return &weirv1.ResumePipelineResponse{Pipeline: now}, nil
}

// pause stops a backfill for the cutover, unless the original has been resumed.
func (s *Service) pause(ctx context.Context, p *catalog.Pipeline) error {
	s.pausing.Lock()
	defer s.pausing.Unlock()
	if old, ok := s.Catalog().Pipeline(p.Succeeds.UID); !ok || old.Desired != catalog.DesiredStopped {
		return catalog.ErrStale
	}
	_, err := s.Options.Node.Propose(ctx, &catalog.SetDesired{At: s.Now(), UID: p.UID, Desired: catalog.DesiredStopped})
	return err
}

// unpause resumes the backfill of a stopped pipeline if it was about to take over.
func (s *Service) unpause(ctx context.Context, old *catalog.Pipeline) error {
	p, ok := s.Catalog().Successor(old)
	if !ok || p.Desired != catalog.DesiredStopped || p.Succeeds.Halted != 0 { // handOver undoes a recorded pause
		return nil
	}
	if old, ok = s.Catalog().Pipeline(old.UID); !ok || old.Desired != catalog.DesiredStopped || !pipelines.AtRest(old) || !s.caughtUp(ctx, p, old) {
		return nil
	}
	_, err := s.Options.Node.Propose(ctx, &catalog.SetDesired{At: s.Now(), UID: p.UID, Desired: catalog.DesiredRunning})
	return err
}

// caughtUp reports whether a backfill has reached the positions of the original. It returns false if a checkpoint is
// unreadable, because that must not prevent a resume from an older one.
func (s *Service) caughtUp(ctx context.Context, p, old *catalog.Pipeline) bool {
	staging, err := s.StoredGraph(ctx, p.Current.Graph)
	if err != nil || p.Succeeds.Graph.IsZero() || pipelines.AnyOperator(staging, lacksUntil) {
		return false
	}
	if state, _, err := s.arrival(ctx, p, staging); err != nil || state == connector.BeforeHold {
		return false
	}
	theirs, err := s.originalProgress(ctx, old, staging)
	if err != nil {
		return false
	}
	next, err := holdAt(staging, theirs)
	return err == nil && next.equals(staging)
}
