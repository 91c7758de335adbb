package rpc

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/audit"
)

// DefinitionEntry returns the audit entry of definitions that were not sent to DefineTables, as if they had been.
func DefinitionEntry(ctx context.Context, remote string, r *weirv1.DefineTablesRequest, out *weirv1.DefineTablesResponse, err error) audit.Entry {
	e := entryOf(weirv1connect.QueryServiceDefineTablesProcedure, remote, nil, auth.From(ctx), err)
	e.Namespace, _ = about(r)
	e.Target = made(out)
	return e
}
