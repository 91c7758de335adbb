package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines/components"
)

// observeHandler implements ObserveService.
type observeHandler struct{ pipelines *components.Components }

func (h *observeHandler) ListStandings(ctx context.Context, r *connect.Request[weirv1.ListStandingsRequest]) (*connect.Response[weirv1.ListStandingsResponse], error) {
	return unary(ctx, r, h.pipelines.Status.Standings)
}

func (h *observeHandler) GetHistory(ctx context.Context, r *connect.Request[weirv1.GetHistoryRequest]) (*connect.Response[weirv1.GetHistoryResponse], error) {
	return unary(ctx, r, h.pipelines.Status.History)
}

func (h *observeHandler) ListTasks(ctx context.Context, r *connect.Request[weirv1.ListTasksRequest]) (*connect.Response[weirv1.ListTasksResponse], error) {
	return unary(ctx, r, h.pipelines.Status.ListTasks)
}
