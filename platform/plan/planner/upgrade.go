package planner

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/legacy/aggregate"
	"github.com/weirstream/weir/platform/engine/operator/legacy/join"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// IsRenewed reports whether a graph has an operator with the dead letters that Renewal describes.
func IsRenewed(g *jobgraph.Graph) bool {
	for _, o := range g.Operators() {
		if (o.Kind == aggregate.Kind || o.Kind == join.Kind) && len(o.Outputs) > 1 {
			return true
		}
	}
	return false
}

// UpgradeWarnings names the joins that only one of two plan versions recognizes as interval joins. Their results differ
// for late rows and for unmatched rows of outer joins.
func UpgradeWarnings(before, after *jobgraph.Graph) (warnings []pipelinespec.Problem) {
	if before == nil || before.PlanVersion == after.PlanVersion {
		return nil
	}
	name := func(these, others map[string]*jobgraph.Operator, format string) {
		for _, meaning := range slices.Sorted(maps.Keys(these)) {
			if others[meaning] == nil && len(these) > len(others) {
				warnings = append(warnings, pipelinespec.Problem{Message: fmt.Sprintf(format, Title(these[meaning]))})
			}
		}
	}
	was, is := intervalJoins(before), intervalJoins(after)
	name(is, was, "%s was a regular join; it now drops late rows, and an outer join emits unmatched rows only after the watermark has passed")
	name(was, is, "%s becomes a regular join, which stores all rows and retracts unmatched rows of an outer join")
	return warnings
}

// intervalJoins returns the interval joins of a graph by the lineage of their rows.
func intervalJoins(g *jobgraph.Graph) map[string]*jobgraph.Operator {
	found, traced := map[string]*jobgraph.Operator{}, lineage.New(g, lineage.OfState)
	for _, o := range g.Operators() {
		if o.Kind == equijoin.IntervalKind {
			found[traced.Output(o.ID).Rows()] = o
		}
	}
	return found
}
