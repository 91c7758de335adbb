package query

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// HasSecret implements planner.World.
func (t *tables) HasSecret(name string) bool {
	t.usesSecrets = true
	return t.pipelines.HasSecret(t.namespace, name)
}

// admitSecrets checks that a caller may run a script whose tables use secrets. A caller who sets
// the options of a table chooses the server that receives the secret, which requires the right
// to deploy pipelines. Other callers may only query persistent tables as they were defined.
func admitSecrets(caller auth.Principal, script *syntax.Script) error {
	if caller.Role == catalog.RoleDeploy || caller.Role == catalog.RoleAdmin || !setsOptions(script) {
		return nil
	}
	return problem.Hint(fmt.Errorf("the %s role is required for a query that uses secrets and also contains table definitions or hints: %w", catalog.RoleDeploy, auth.ErrDenied),
		"query a persistent table, or use a token with the deploy role")
}

// setsOptions reports whether a script can choose the options of a connector.
func setsOptions(script *syntax.Script) bool {
	return strings.Contains(script.Text[script.Start:], "/*+") || slices.ContainsFunc(script.Statements, definesTable)
}

func definesTable(s syntax.Statement) bool {
	switch s := s.(type) {
	case *syntax.Show, *syntax.Set, *syntax.CreateView, *syntax.Look:
		return false
	case *syntax.Explain:
		return definesTable(s.What)
	}
	return true
}
