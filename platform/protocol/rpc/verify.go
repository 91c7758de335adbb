package rpc

import (
	"context"

	"connectrpc.com/connect"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/verify"
)

// verifyHandler implements VerifyService.
type verifyHandler struct{ service *verify.Service }

func (h *verifyHandler) VerifyPipeline(ctx context.Context, r *connect.Request[weirv1.VerifyPipelineRequest]) (*connect.Response[weirv1.VerifyPipelineResponse], error) {
	return unary(ctx, r, h.service.Verify)
}

func (h *verifyHandler) RepairPipeline(ctx context.Context, r *connect.Request[weirv1.RepairPipelineRequest]) (*connect.Response[weirv1.RepairPipelineResponse], error) {
	return unary(ctx, r, h.service.Repair)
}
