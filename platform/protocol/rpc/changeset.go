package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/changesets"
)

// changeSetHandler implements ChangeSetService.
type changeSetHandler struct{ service *changesets.Service }

func (h *changeSetHandler) PlanChangeSet(ctx context.Context, r *connect.Request[weirv1.PlanChangeSetRequest]) (*connect.Response[weirv1.PlanChangeSetResponse], error) {
	return unary(ctx, r, h.service.Plan)
}

func (h *changeSetHandler) PreviewChangeSet(ctx context.Context, r *connect.Request[weirv1.PreviewChangeSetRequest], s *connect.ServerStream[weirv1.PreviewChangeSetResponse]) error {
	return h.service.Preview(ctx, r.Msg, s.Send)
}

func (h *changeSetHandler) ApplyChangeSet(ctx context.Context, r *connect.Request[weirv1.ApplyChangeSetRequest]) (*connect.Response[weirv1.ApplyChangeSetResponse], error) {
	return unary(ctx, r, h.service.Apply)
}

func (h *changeSetHandler) ListChangeSets(ctx context.Context, r *connect.Request[weirv1.ListChangeSetsRequest]) (*connect.Response[weirv1.ListChangeSetsResponse], error) {
	return unary(ctx, r, h.service.List)
}

func (h *changeSetHandler) GetChangeSet(ctx context.Context, r *connect.Request[weirv1.GetChangeSetRequest]) (*connect.Response[weirv1.GetChangeSetResponse], error) {
	return unary(ctx, r, h.service.Get)
}

func (h *changeSetHandler) CancelChangeSet(ctx context.Context, r *connect.Request[weirv1.CancelChangeSetRequest]) (*connect.Response[weirv1.CancelChangeSetResponse], error) {
	return unary(ctx, r, h.service.Cancel)
}

func (h *changeSetHandler) ListDependencies(ctx context.Context, r *connect.Request[weirv1.ListDependenciesRequest]) (*connect.Response[weirv1.ListDependenciesResponse], error) {
	return unary(ctx, r, h.service.ListDependencies)
}
