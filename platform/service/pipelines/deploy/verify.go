package deploy

import (
	"context"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Dependencies names what an operator's output depends on, other than the records that the pipeline has read.
func (s *Service) Dependencies(p *catalog.Pipeline, o *jobgraph.Operator) []string {
	found := dependenciesOf(o)
	if o.Kind == source.Kind && s.rebuiltSince(p, o) {
		found = append(found, "records of source "+o.ID+" that a backfill has replaced")
	}
	return found
}

// SharesDestination reports whether another sink of any pipeline appears to write to the destination of a sink.
func (s *Service) SharesDestination(ctx context.Context, p *catalog.Pipeline, o *jobgraph.Operator) (bool, error) {
	for other := range s.Catalog().Pipelines("") {
		g, err := s.StoredGraph(ctx, other.Current.Graph)
		if err != nil {
			return false, err
		}
		for _, candidate := range g.Operators() {
			if (other.UID != p.UID || candidate.ID != o.ID) && (&result{Operator: o}).sharesDestination(&result{Operator: candidate}) {
				return true, nil
			}
		}
	}
	return false, nil
}
