package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/definitions"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/views"
)

// queryHandler implements QueryService.
type queryHandler struct {
	query  *query.Service
	tables *definitions.Service
	views  *views.Service
}

func (h *queryHandler) Run(ctx context.Context, r *connect.Request[weirv1.RunQueryRequest], s *connect.ServerStream[weirv1.RunQueryResponse]) error {
	return h.query.KeepNonFinite().Run(ctx, r.Msg, s.Send)
}

func (h *queryHandler) DefineTables(ctx context.Context, r *connect.Request[weirv1.DefineTablesRequest]) (*connect.Response[weirv1.DefineTablesResponse], error) {
	return unary(ctx, r, h.tables.Define)
}

func (h *queryHandler) ListViews(ctx context.Context, r *connect.Request[weirv1.ListViewsRequest]) (*connect.Response[weirv1.ListViewsResponse], error) {
	return unary(ctx, r, h.views.List)
}

func (h *queryHandler) LookupView(ctx context.Context, r *connect.Request[weirv1.LookupViewRequest]) (*connect.Response[weirv1.LookupViewResponse], error) {
	return unary(ctx, r, h.views.Lookup)
}

func (h *queryHandler) SubscribeView(ctx context.Context, r *connect.Request[weirv1.SubscribeViewRequest], s *connect.ServerStream[weirv1.SubscribeViewResponse]) error {
	return h.views.Subscribe(ctx, r.Msg, s.Send)
}
