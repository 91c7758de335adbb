package rpc

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// CheckNamespaces reports namespaces with unrestricted file access on a server that requires tokens.
func CheckNamespaces(view func() *catalog.State, authenticated bool) Check {
	return Check{Name: "namespaces", Do: func(context.Context) ([]Finding, error) {
		if !authenticated {
			return []Finding{{OK, "namespaces are isolated only with --auth on", ""}}, nil
		}
		var open []string
		for n := range view().Namespaces() {
			if n.Limits.Folders == "" {
				open = append(open, n.Name)
			}
		}
		if len(open) == 0 {
			return []Finding{{OK, "every namespace has a limit on file access", ""}}, nil
		}
		var found []Finding
		for _, name := range open[:min(len(open), maxFindingsShown)] {
			found = append(found, Finding{Warning, fmt.Sprintf("namespace %s has no limit on file access: its pipelines can read and write any file outside the "+
				"data directory that the server's OS user can access", name),
				fmt.Sprintf("run weir namespace limit %s --directories none, or list the allowed directories", name)})
		}
		if more := len(open) - len(found); more > 0 {
			found = append(found, Finding{Warning, fmt.Sprintf("%d more namespaces have no limit on file access", more), "set limits for the namespaces above, then run weir doctor again"})
		}
		return found, nil
	}}
}
