package status

import (
	"context"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// addLabels describes the operators of a SQL pipeline.
func (s *Service) addLabels(ctx context.Context, p *catalog.Pipeline, out *weirv1.PipelineStatus) {
	if len(out.GetOperators()) == 0 {
		return
	}
	g, err := s.sharedGraph(ctx, p)
	if err != nil {
		return // the metrics are useful without labels
	}
	for _, status := range out.GetOperators() {
		if _, o, ok := g.Operator(status.GetOperator()); ok {
			status.Label, status.Line = planner.Label(o), uint32(o.Line)
		}
	}
}

// graphTimeout limits the wait for a job graph that only improves the wording, because the object store may be down.
const graphTimeout = time.Second

// useLabels replaces a generated operator ID in the text of a cause with the operator's label.
func (s *Service) useLabels(ctx context.Context, p *catalog.Pipeline, causes []*weirv1.Cause) {
	ctx, cancel := context.WithTimeout(ctx, graphTimeout)
	defer cancel()
	for _, c := range causes {
		if !planner.IsGeneratedID(c.GetOperator()) {
			continue
		}
		g, err := s.sharedGraph(ctx, p)
		if err != nil {
			return
		}
		if _, o, ok := g.Operator(c.GetOperator()); ok {
			c.Text = strings.ReplaceAll(c.GetText(), o.ID, planner.Title(o))
		}
	}
}
