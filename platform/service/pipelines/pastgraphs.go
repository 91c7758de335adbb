package pipelines

import (
	"context"

	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// StoredGraph returns the job graph with the given digest.
func (s *Service) StoredGraph(ctx context.Context, d catalog.Digest) (*jobgraph.Graph, error) {
	return s.graph(ctx, d)
}

// PastGraphs returns the job graphs of the retained revisions that differ from the current one.
// Graphs that cannot be read are omitted.
func (s *Service) PastGraphs(ctx context.Context, p *catalog.Pipeline) []*jobgraph.Graph {
	var graphs []*jobgraph.Graph
	seen := map[catalog.Digest]bool{p.Current.Graph: true}
	for r := range s.view().PastRevisions(p.UID) {
		if seen[r.Revision.Graph] {
			continue
		}
		seen[r.Revision.Graph] = true
		if g, err := s.graph(ctx, r.Revision.Graph); err == nil {
			graphs = append(graphs, g)
		}
	}
	return graphs
}
