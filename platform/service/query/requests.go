package query

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// admitRequests checks that the caller may make the server send the requests of a plan. It returns the prefix of the
// job's UID, from which workers derive what the job's connectors can access.
func (s *Service) admitRequests(ctx context.Context, namespace string, script *syntax.Script, plan *planner.Plan) (prefix string, err error) {
	switch {
	case auth.From(ctx).Role != catalog.RoleRead:
		return cluster.QueryUID, nil
	case s.options.ReadTokenRequests != nil && s.options.ReadTokenRequests(namespace):
		return cluster.ReadTokenQueryUID, nil
	case len(plan.File.Endpoints) > 0 || plan.UsesProcess || pipelines.AnyOperator(plan.Graph, sendsRequests):
		return "", problem.Hint(fmt.Errorf("namespace %s does not allow tokens with the read role to call models or HTTP endpoints: %w", namespace, auth.ErrDenied),
			"use a token with the deploy role, or ask an admin to run: weir namespace limit %s --read-token-requests allow", namespace)
	case setsOptions(script): // the caller could choose the host of any connector
		return cluster.OfflineQueryUID, nil
	}
	return cluster.ReadTokenQueryUID, nil
}

// sendsRequests reports whether an operator calls a model or an endpoint, or uses the HTTP connector, which can be nested in another.
func sendsRequests(o *jobgraph.Operator) bool {
	return physical.ExternalOf(o) == registry.Endpoint || connectors.UsesHTTP(o.Config)
}
