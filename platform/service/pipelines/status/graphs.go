package status

import (
	"context"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Clients poll and watch the status, and decoding the job graph would be most of its cost.
const (
	maxCachedGraphs     = 64
	maxCachedGraphBytes = 256 << 10
)

type graphCache = lru.Cache[catalog.Digest, *jobgraph.Graph]

func newGraphCache() *graphCache {
	cache, _ := lru.New[catalog.Digest, *jobgraph.Graph](maxCachedGraphs) // the size is valid
	return cache
}

// sharedGraph returns the current job graph of a pipeline, which the caller must not modify. It always reads the object,
// so that the status reports a storage failure.
func (s *Service) sharedGraph(ctx context.Context, p *catalog.Pipeline) (*jobgraph.Graph, error) {
	encoded, err := s.EncodedGraph(ctx, p.Current.Graph)
	if err != nil {
		return nil, err
	}
	if g, ok := s.graphs.Get(p.Current.Graph); ok {
		return g, nil
	}
	g, err := migrate.DecodeGraph(encoded)
	if err == nil && len(encoded) <= maxCachedGraphBytes {
		s.graphs.Add(p.Current.Graph, g)
	}
	return g, err
}
