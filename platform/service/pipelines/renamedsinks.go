package pipelines

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// RenamedSink returns the IDs of the new sinks that continue the destination of a sink that an edit has removed.
func RenamedSink(then, now *jobgraph.Graph, id string) (ids []string) {
	_, old, existed := then.Operator(id)
	if _, _, exists := now.Operator(id); exists || !existed || old.Kind != sink.Kind {
		return nil
	}
	location := lineage.ConnectorOf(old).Location()
	for _, o := range now.Operators() {
		if _, _, known := then.Operator(o.ID); !known && o.Kind == sink.Kind && lineage.ConnectorOf(o).Location() == location {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// LastGraphWith returns the graph of the latest past revision that contains an operator, or nil.
func (s *Service) LastGraphWith(ctx context.Context, p *catalog.Pipeline, id string) (*jobgraph.Graph, error) {
	for _, past := range slices.Backward(slices.Collect(s.Catalog().PastRevisions(p.UID))) {
		g, err := s.StoredGraph(ctx, past.Revision.Graph)
		if err != nil {
			return nil, err
		}
		if _, _, found := g.Operator(id); found {
			return g, nil
		}
	}
	return nil, nil
}
