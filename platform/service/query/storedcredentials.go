package query

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// hideCredentials removes the literal credentials of persistent definitions from a read token's SHOW or EXPLAIN.
func (t *tables) hideCredentials(ctx context.Context, m *weirv1.RunQueryResponse) *weirv1.RunQueryResponse {
	if auth.From(ctx).Role != catalog.RoleRead {
		return m
	}
	return pipelines.RedactionOfTables(t.pipelines.Tables(t.namespace)).Apply(m).(*weirv1.RunQueryResponse)
}

// admitCredentials applies admitSecrets to a query that uses a literal credential of a persistent definition.
func (t *tables) admitCredentials(ctx context.Context, script *syntax.Script, g *jobgraph.Graph) error {
	if auth.From(ctx).Role != catalog.RoleRead {
		return nil
	}
	rejection := admitSecrets(auth.From(ctx), script)
	if rejection == nil {
		return nil
	}
	credentials := pipelines.RedactionOfTables(t.pipelines.Tables(t.namespace))
	for _, o := range g.Operators() {
		if credentials.OccursIn(string(o.Config)) {
			return rejection
		}
	}
	return nil
}
