package backfill

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Lost reports whether err, from reading the last checkpoint of p, means that this checkpoint is damaged or missing. A
// checkpoint that has been replaced in the meantime is not lost.
func (s *Service) Lost(p *catalog.Pipeline, err error) bool {
	if !errors.Is(err, state.ErrDamaged) && !errors.Is(err, blob.ErrNotFound) {
		return false
	}
	now, ok := s.Catalog().Pipeline(p.UID)
	return ok && p.Job.Last != nil && now.Job.Last != nil && *now.Job.Last == *p.Job.Last
}

// InitialProgress returns the position of a pipeline before it has read anything.
func (s *Service) InitialProgress(ctx context.Context, p *catalog.Pipeline) (*Progress, error) {
	fresh := *p
	fresh.Job.Last = nil
	return s.LastProgress(ctx, &fresh)
}

// originalProgress returns the position that a backfill with a staging graph has to reach. If the original's checkpoint is
// lost and the user has accepted losses, the cutover happens at the start of the input.
func (s *Service) originalProgress(ctx context.Context, old *catalog.Pipeline, staging *jobgraph.Graph) (*Progress, error) {
	progress, err := s.LastProgress(ctx, old)
	if s.Lost(old, err) && acceptsLoss(staging) {
		return s.InitialProgress(ctx, old)
	}
	return progress, err
}

func acceptsLoss(staging *jobgraph.Graph) bool {
	for _, c := range physical.Nodes[source.Config](staging) {
		if c.Until == nil || c.Until.Complete {
			return false
		}
	}
	return true
}
