package server

import (
	"context"

	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// withKnownFaults adds warnings to a check that name the pipelines with known wrong results.
func (c *controllerRole) withKnownFaults(check rpc.Check) rpc.Check {
	do := check.Do
	check.Do = func(ctx context.Context) ([]rpc.Finding, error) {
		findings, err := do(ctx)
		ctx, cancel := context.WithTimeout(ctx, pipelines.DetailTimeout)
		defer cancel()
		for p := range c.raft.View().Pipelines("") {
			// The check of the object store reports why a job graph cannot be read.
			if u, _ := c.services.pipelines.UsesOf(ctx, p); u.Faults != nil && !p.Hidden() {
				findings = append(findings, rpc.Finding{Severity: rpc.Warning, Text: catalog.Key(p.Namespace, p.Name) + ": " + u.Faults.Error() + "; " + migrate.FaultHint(p.Name)})
			}
		}
		return findings, err
	}
	return check
}
