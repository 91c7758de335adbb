package rpc

import (
	"context"
	"net/http"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/definitions"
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

// runScript runs a query, or runs definitions and returns a row for each. QueryService.Run never runs definitions, because
// the shell and the console call it with the local statements of a session and with unfinished input.
func (h *httpAPI) runScript(ctx context.Context, c *call, r *weirv1.RunQueryRequest, send func(*weirv1.RunQueryResponse) error) error {
	if h.Tables == nil || r.GetFollow() || frontend.Definitions(r.GetSql()) == nil {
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
