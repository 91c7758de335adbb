package server

import (
	"context"

	"github.com/weirstream/weir/platform/access/rpc"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// auditedDefinitions runs the definitions that arrive as queries, which are otherwise not audited.
type auditedDefinitions struct{ process *process }

// Define implements query.Definitions.
func (a auditedDefinitions) Define(ctx context.Context, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
	return a.defineFrom(ctx, "", r)
}

func (a auditedDefinitions) defineFrom(ctx context.Context, remote string, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
	out, err := a.process.definitions.Define(ctx, r)
	a.process.audit.Write(rpc.DefinitionEntry(ctx, remote, r, out, err))
	return out, err
}

// Show implements query.Definitions.
func (a auditedDefinitions) Show(ctx context.Context, namespace string, s *syntax.Look) (*sqlfile.Answer, error) {
	return a.process.definitions.Show(ctx, namespace, s)
}
