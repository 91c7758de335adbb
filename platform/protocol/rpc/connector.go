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
