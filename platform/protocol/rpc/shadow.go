package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/shadow"
)

// shadowHandler implements ShadowService.
type shadowHandler struct{ runs *shadow.Service }

func (h *shadowHandler) StartShadowRun(ctx context.Context, r *connect.Request[weirv1.StartShadowRunRequest]) (*connect.Response[weirv1.StartShadowRunResponse], error) {
	return unary(ctx, r, h.runs.Start)
}

func (h *shadowHandler) GetShadowRun(ctx context.Context, r *connect.Request[weirv1.GetShadowRunRequest]) (*connect.Response[weirv1.GetShadowRunResponse], error) {
	return unary(ctx, r, h.runs.Get)
}

func (h *shadowHandler) ListShadowRuns(ctx context.Context, r *connect.Request[weirv1.ListShadowRunsRequest]) (*connect.Response[weirv1.ListShadowRunsResponse], error) {
	return unary(ctx, r, h.runs.List)
}

func (h *shadowHandler) CancelShadowRun(ctx context.Context, r *connect.Request[weirv1.CancelShadowRunRequest]) (*connect.Response[weirv1.CancelShadowRunResponse], error) {
	return unary(ctx, r, h.runs.Cancel)
}
