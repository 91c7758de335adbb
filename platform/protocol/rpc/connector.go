package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/conntest"
)

// connectorHandler implements ConnectorService.
type connectorHandler struct{ trials *conntest.Service }

func (h *connectorHandler) TryConnectors(ctx context.Context, r *connect.Request[weirv1.TryConnectorsRequest]) (*connect.Response[weirv1.TryConnectorsResponse], error) {
	return unary(ctx, r, h.trials.Run)
}

func (h *connectorHandler) DescribeSource(ctx context.Context, r *connect.Request[weirv1.DescribeSourceRequest]) (*connect.Response[weirv1.DescribeSourceResponse], error) {
	return unary(ctx, r, h.trials.Describe)
}
