package server

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/access/rpc"
	"github.com/weirstream/weir/platform/plan/legacy"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// withKnownFaults adds warnings to a check that name the pipelines with known faults of their plan version.
func (s *process) withKnownFaults(check rpc.Check) rpc.Check {
	do := check.Do
	check.Do = func(ctx context.Context) ([]rpc.Finding, error) {
		findings, err := do(ctx)
		ctx, cancel := context.WithTimeout(ctx, pipelines.DetailTimeout)
		defer cancel()
		affected := map[string][]string{}
		for p := range s.node.View().Pipelines("") {
			// The check of the object store reports why a job graph cannot be read.
			if u, _ := s.pipelines.UsesOf(ctx, p); u.KnownFaults != "" && !p.Hidden() {
				affected[u.KnownFaults] = append(affected[u.KnownFaults], catalog.Key(p.Namespace, p.Name))
			}
		}
		for _, faults := range slices.Sorted(maps.Keys(affected)) {
			findings = append(findings, rpc.Finding{Severity: rpc.Warning, Text: strings.Join(affected[faults], ", ") + ": " + faults, Hint: legacy.UpgradeHint})
		}
		return findings, err
	}
	return check
}
