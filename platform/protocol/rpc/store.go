package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// Store manages the ownership of the object store.
type Store interface {
	ClaimStore(ctx context.Context, takeover bool) error
	CleanStore(ctx context.Context, remove bool) (*weirv1.CleanStoreResponse, error)
}

// storeHandler implements StoreService.
type storeHandler struct{ store Store }

func (h *storeHandler) ClaimStore(ctx context.Context, r *connect.Request[weirv1.ClaimStoreRequest]) (*connect.Response[weirv1.ClaimStoreResponse], error) {
	if err := h.store.ClaimStore(ctx, r.Msg.GetTakeover()); err != nil {
		return nil, err
	}
	return connect.NewResponse(&weirv1.ClaimStoreResponse{}), nil
}

func (h *storeHandler) CleanStore(ctx context.Context, r *connect.Request[weirv1.CleanStoreRequest]) (*connect.Response[weirv1.CleanStoreResponse], error) {
	out, err := h.store.CleanStore(ctx, r.Msg.GetDelete())
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(out), nil
}
