package deploy

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// checkPendingRows rejects a plan in which no sink would retry the pending rows of a current sink, unless the user accepts that.
func (s *Service) checkPendingRows(ctx context.Context, p *plan) error {
	if p.old == nil || p.oldGraph == nil || p.acceptsLoss {
		return nil
	}
	for old := range physical.Nodes[sink.Config](p.oldGraph) {
		switch rows, err := s.abandonedRows(ctx, p, old); {
		case err != nil:
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s, because rows could be lost: %v", p.name(), err),
				"retry when the database is available, or skip this check with --allow-dropped-state")
		case rows != "":
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s would never be written", p.name(), rows),
				"wait until weir pipeline status shows no pending rows, or discard them with --allow-dropped-state")
		}
	}
	return nil
}

// abandonedRows describes the pending rows of an old sink, unless a sink of the plan finds them too.
func (s *Service) abandonedRows(ctx context.Context, p *plan, old *jobgraph.Operator) (string, error) {
	var heirs []*jobgraph.Operator
	for o, c := range physical.Nodes[sink.Config](p.Graph) {
		if slices.Equal(c.Options, physical.As[sink.Config](old).Options) {
			return "", nil
		}
		if lineage.ConnectorOf(o).Location() == lineage.ConnectorOf(old).Location() {
			heirs = append(heirs, o)
		}
	}
	rows, err := s.PendingRows(ctx, p.old, old)
	if err != nil && len(heirs) > 0 {
		return "", nil //nolint:nilerr // the change may correct the address of the database
	}
	for _, heir := range heirs {
		if rows == "" {
			break
		}
		if inherited, _ := s.PendingRows(ctx, p.old, heir); inherited != "" { // a sink that cannot connect inherits nothing
			return "", nil
		}
	}
	return rows, err
}
