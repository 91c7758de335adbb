package status

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// addLabels describes the operators of a SQL pipeline.
func (s *Service) addLabels(ctx context.Context, p *catalog.Pipeline, out *weirv1.PipelineStatus) {
	if len(out.GetOperators()) == 0 {
		return
	}
	g, err := s.Graph(ctx, p)
	if err != nil {
		return // the metrics are useful without labels
	}
	for _, status := range out.GetOperators() {
		if _, o, ok := g.Operator(status.GetOperator()); ok {
			status.Label, status.Line = planner.Label(o), uint32(o.Line)
		}
	}
}
