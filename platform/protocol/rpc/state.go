package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/statereader"
)

// stateHandler answers StateService.
type stateHandler struct{ state *statereader.Service }

func (h *stateHandler) GetState(ctx context.Context, r *connect.Request[weirv1.GetStateRequest], s *connect.ServerStream[weirv1.GetStateResponse]) error {
	return h.state.Get(ctx, r.Msg, s.Send)
}

func (h *stateHandler) RecordCalls(ctx context.Context, r *connect.Request[weirv1.RecordCallsRequest], s *connect.ServerStream[weirv1.RecordCallsResponse]) error {
	return h.state.Record(ctx, r.Msg, s.Send)
}

func (h *stateHandler) DumpState(ctx context.Context, r *connect.Request[weirv1.DumpStateRequest], s *connect.ServerStream[weirv1.DumpStateResponse]) error {
	return h.state.Dump(ctx, r.Msg, s.Send)
}

func (h *stateHandler) ProfileFunctions(ctx context.Context, r *connect.Request[weirv1.ProfileFunctionsRequest]) (*connect.Response[weirv1.ProfileFunctionsResponse], error) {
	out, err := h.state.ProfileFunctions(ctx, r.Msg)
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(out), nil
}
