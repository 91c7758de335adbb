package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/savepoints"
)

// savepointHandler answers SavepointService.
type savepointHandler struct{ savepoints *savepoints.Service }

func (h *savepointHandler) CreateSavepoint(ctx context.Context, r *connect.Request[weirv1.CreateSavepointRequest]) (*connect.Response[weirv1.CreateSavepointResponse], error) {
	return unary(ctx, r, h.savepoints.Create)
}

func (h *savepointHandler) ListSavepoints(ctx context.Context, r *connect.Request[weirv1.ListSavepointsRequest]) (*connect.Response[weirv1.ListSavepointsResponse], error) {
	return unary(ctx, r, h.savepoints.List)
}

func (h *savepointHandler) GetSavepoint(ctx context.Context, r *connect.Request[weirv1.GetSavepointRequest]) (*connect.Response[weirv1.GetSavepointResponse], error) {
	return unary(ctx, r, h.savepoints.Info)
}

func (h *savepointHandler) DeleteSavepoint(ctx context.Context, r *connect.Request[weirv1.DeleteSavepointRequest]) (*connect.Response[weirv1.DeleteSavepointResponse], error) {
	return unary(ctx, r, h.savepoints.Delete)
}

func (h *savepointHandler) RestorePipeline(ctx context.Context, r *connect.Request[weirv1.RestorePipelineRequest]) (*connect.Response[weirv1.RestorePipelineResponse], error) {
	return unary(ctx, r, h.savepoints.Restore)
}

func (h *savepointHandler) ExportSavepoint(ctx context.Context, r *connect.Request[weirv1.ExportSavepointRequest], s *connect.ServerStream[weirv1.ExportSavepointResponse]) error {
	return h.savepoints.Export(ctx, r.Msg, s.Send)
}

func (h *savepointHandler) ImportSavepoint(ctx context.Context, s *connect.ClientStream[weirv1.ImportSavepointRequest]) (*connect.Response[weirv1.ImportSavepointResponse], error) {
	return received(ctx, s, h.savepoints.Import)
}
