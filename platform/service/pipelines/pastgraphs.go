package pipelines

import (
	"context"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// PastGraphs returns the job graphs of the retained revisions that differ from the current one.
// Graphs that cannot be read are omitted.
func (s *Service) PastGraphs(ctx context.Context, p *catalog.Pipeline) []*jobgraph.Graph {
	var graphs []*jobgraph.Graph
	seen := map[catalog.Digest]bool{p.Current.Graph: true}
	for r := range s.Catalog().PastRevisions(p.UID) {
		if seen[r.Revision.Graph] {
			continue
		}
		seen[r.Revision.Graph] = true
		if g, err := s.StoredGraph(ctx, r.Revision.Graph); err == nil {
			graphs = append(graphs, g)
		}
	}
	return graphs
}
