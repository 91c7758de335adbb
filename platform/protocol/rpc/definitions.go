package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/definitions"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// AuditedDefinitions runs the definitions of other protocols, and audits them as calls of DefineTables.
type AuditedDefinitions struct {
	Service *definitions.Service
	Log     *audit.Log  // can be nil
	Header  http.Header // of the request, if it has any
}

// Define runs the script of the client at an address.
func (a AuditedDefinitions) Define(ctx context.Context, address string, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
	out, err := a.Service.Define(ctx, r)
	if a.Log != nil {
		e := entryOf(weirv1connect.QueryServiceDefineTablesProcedure, address, a.Header, auth.From(ctx), err)
		e.Namespace, _ = about(r)
		e.Target = made(out)
		a.Log.Write(e)
	}
	return out, err
}

// forwardedCodes maps the leader's error codes to the errors that the PostgreSQL port distinguishes.
var forwardedCodes = map[connect.Code]error{
	connect.CodePermissionDenied: auth.ErrDenied, connect.CodeInvalidArgument: catalog.ErrInvalid,
	connect.CodeNotFound: catalog.ErrNotFound, connect.CodeFailedPrecondition: pipelines.ErrRefused,
}

// ForwardDefinitions runs the script of a client on the leader, with that client's token.
func ForwardDefinitions(ctx context.Context, leader weirv1connect.QueryServiceClient, address, token string, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
	request := connect.NewRequest(r)
	owner := auth.From(ctx).ID == auth.Loopback
	MarkForwarded(request.Header(), owner)
	if request.Header().Set("X-Forwarded-For", host(address)); token != "" && !owner {
		request.Header().Set("Authorization", "Bearer "+token)
	}
	response, err := leader.DefineTables(ctx, request)
	if err == nil {
		return response.Msg, nil
	}
	failure, ok := errors.AsType[*connect.Error](err)
	if !ok || forwardedCodes[failure.Code()] == nil {
		return nil, fmt.Errorf("cannot run the statement on the leader: %w", err)
	}
	for _, detail := range failure.Details() {
		value, _ := detail.Value()
		if p, ok := value.(*weirv1.Problem); ok {
			return nil, problem.Hint(problem.Refuse(forwardedCodes[failure.Code()], "%s", p.GetMessage()), "%s", p.GetHint())
		}
	}
	return nil, problem.Refuse(forwardedCodes[failure.Code()], "%s", failure.Message())
}

// onlyDefines reports whether a script only changes persistent objects. It does not parse a plain query, which can be a lookup.
func onlyDefines(sql string) bool {
	first, _, _ := strings.Cut(sql, " ")
	return !strings.EqualFold(first, "SELECT") && frontend.ParseSQL(nil, sql).Definitions() != nil
}

// runScript runs a query, or runs definitions and returns a row for each. QueryService.Run never runs definitions, because
// the shell and the console call it with the local statements of a session and with unfinished input.
func (h *httpAPI) runScript(ctx context.Context, c *call, r *weirv1.RunQueryRequest, send func(*weirv1.RunQueryResponse) error) error {
	if h.Tables == nil || r.GetFollow() || !onlyDefines(r.GetSql()) {
		return h.Queries.KeepNonFinite().Run(ctx, r, send)
	}
	result, err := AuditedDefinitions{h.Tables, h.Audit, c.Header}.Define(ctx, c.RemoteAddr, &weirv1.DefineTablesRequest{Namespace: r.GetNamespace(), Sql: r.GetSql()})
	if err != nil {
		return err
	}
	out := &weirv1.RunQueryResponse{Columns: []*weirv1.QueryColumn{{Name: "result", Type: "STRING"}}, Notes: result.GetNotes()}
	for _, line := range result.GetDone() {
		out.Rows = append(out.Rows, string(mustMarshal([]string{line})))
	}
	return send(out)
}
