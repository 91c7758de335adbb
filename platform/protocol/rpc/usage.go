package rpc

import (
	"context"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/usage"
	"github.com/weirstream/weir/raftmeta"
)

// usageHandler implements UsageService.
type usageHandler struct {
	usage *usage.Service
	node  *raftmeta.Node
}

func (h *usageHandler) ListUsage(ctx context.Context, r *connect.Request[weirv1.ListUsageRequest], s *connect.ServerStream[weirv1.ListUsageResponse]) error {
	firstHour := visibleSince(h.node.View(), auth.From(ctx)).Truncate(time.Hour)
	return h.usage.List(ctx, r.Msg, func(m *weirv1.ListUsageResponse) error {
		if len(m.GetUsage()) > 0 && m.GetUsage()[0].GetHour().AsTime().Before(firstHour) {
			return nil // a response covers one hour
		}
		return s.Send(m)
	})
}
