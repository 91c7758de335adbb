package server

import (
	"context"
	"iter"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// incompleteResults yields the views and sinks that are known to lack rows.
func (c *controllerRole) incompleteResults(ctx context.Context) iter.Seq2[*catalog.Pipeline, *weirv1.IncompleteResult] {
	return func(yield func(*catalog.Pipeline, *weirv1.IncompleteResult) bool) {
		list := slices.DeleteFunc(slices.Collect(c.raft.View().Pipelines("")), (*catalog.Pipeline).Hidden)
		for i, report := range c.services.pipelines.Completeness.All(ctx, list) {
			for _, r := range report.Results {
				if !r.GetUnknown() && !yield(list[i], r) {
					return
				}
			}
		}
	}
}

// withIncompleteResults adds a warning to a check for each view or sink that lacks rows.
func (c *controllerRole) withIncompleteResults(check rpc.Check) rpc.Check {
	do := check.Do
	check.Do = func(ctx context.Context) ([]rpc.Finding, error) {
		findings, err := do(ctx)
		for p, r := range c.incompleteResults(ctx) {
			findings = append(findings, rpc.Finding{
				Severity: rpc.Warning, Text: catalog.Key(p.Namespace, p.Name) + ": " + r.GetMessage(), Hint: "run weir why " + p.Name + " --namespace " + p.Namespace,
			})
		}
		return findings, err
	}
	return check
}

// incompleteMetrics returns the counts of incomplete results by pipeline UID.
func (c *controllerRole) incompleteMetrics(ctx context.Context) map[string][]metrics.IncompleteResult {
	out := map[string][]metrics.IncompleteResult{}
	for p, r := range c.incompleteResults(ctx) {
		causes := map[string]uint64{
			"dead_letters": r.GetDeadLetters(), "late_rows": r.GetLateRows(), "input_gaps": r.GetInputGaps(), "skipped_messages": r.GetSkippedMessages(),
			"not_backfilled": 0, "diverged": 0, "incomplete_inputs": uint64(len(r.GetIncompleteInputs())),
		}
		if r.GetDiverged() {
			causes["diverged"] = 1
		}
		if r.GetNotBackfilled() {
			causes["not_backfilled"] = 1
		}
		out[p.UID] = append(out[p.UID], metrics.IncompleteResult{Kind: r.GetKind(), Name: r.GetName(), Causes: causes})
	}
	return out
}
