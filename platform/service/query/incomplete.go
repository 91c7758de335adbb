package query

import (
	"context"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// incompleteTopics describes the topics of a query that incomplete results write.
func (s *Service) incompleteTopics(ctx context.Context, g *jobgraph.Graph) (out []*weirv1.IncompleteResult) {
	if s.options.IncompleteTopic == nil {
		return nil
	}
	for _, key := range slices.Compact(slices.Sorted(slices.Values(pipelines.GraphUses(g).Reads))) {
		namespace, name, _ := strings.Cut(key, "/")
		if r := s.options.IncompleteTopic(ctx, namespace, name); r != nil {
			out = append(out, r)
		}
	}
	return out
}
