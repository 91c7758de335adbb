package views

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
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
	return s.options.Incomplete(ctx, p, v.Name)
}

// IncompleteAt is like Incomplete, for the checkpoint at which v was listed.
func (s *Service) IncompleteAt(ctx context.Context, v *pipelines.View) *weirv1.IncompleteResult {
	if s.options.Incomplete == nil {
		return nil
	}
	return s.options.Incomplete(ctx, v.Pipeline, v.Name)
}
