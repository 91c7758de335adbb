package views

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Incomplete returns what a view lacks at its pipeline's latest checkpoint, or nil.
func (s *Service) Incomplete(ctx context.Context, v *pipelines.View) *weirv1.IncompleteResult {
	if s.options.Incomplete == nil {
		return nil
	}
	p, ok := s.options.Node.View().Pipeline(v.Pipeline.UID)
	if !ok {
		p = v.Pipeline
	}
	return s.incomplete(ctx, p, v.Name)
}

// IncompleteAt is like Incomplete, for the checkpoint at which v was listed.
func (s *Service) IncompleteAt(ctx context.Context, v *pipelines.View) *weirv1.IncompleteResult {
	if s.options.Incomplete == nil {
		return nil
	}
	return s.incomplete(ctx, v.Pipeline, v.Name)
}

// incomplete returns what a view lacks, or else what the nearest of the views lacks from which it is computed.
func (s *Service) incomplete(ctx context.Context, p *catalog.Pipeline, view string) *weirv1.IncompleteResult {
	owners := map[string]*catalog.Pipeline{view: p}
	for queue := []string{view}; len(queue) > 0; queue = queue[1:] {
		if r := s.options.Incomplete(ctx, owners[queue[0]], queue[0]); r != nil {
			if queue[0] != view {
				r = proto.CloneOf(r)
				r.Message = fmt.Sprintf("view %s depends on view %s: %s", view, queue[0], r.GetMessage())
			}
			return r
		}
		uses, _ := s.options.Uses(ctx, owners[queue[0]]) // reading the view reports an unavailable store
		for _, in := range uses.ViewReads {
			if owners[in.View] != nil || !slices.Contains(in.Feeds, queue[0]) {
				continue
			}
			if upstream, err := s.owner(ctx, name{p.Namespace, in.View}); err == nil { // otherwise the view is stale
				owners[in.View], queue = upstream, append(queue, in.View)
			}
		}
	}
	return nil
}
