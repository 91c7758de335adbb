package legacy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// anyNode reports whether a graph has an operator with a configuration of type C that matches.
func anyNode[C any](g *jobgraph.Graph, matches func(*physical.Node, C) bool) bool {
	return slices.ContainsFunc(physical.LoadPlan(g).Nodes, func(n *physical.Node) bool {
		c, ok := n.Config.(C)
		return ok && matches(n, c)
	})
}

func readsChangelog(n *physical.Node) bool {
	return slices.ContainsFunc(n.Inputs, func(in native.Stream) bool { return in.Changelog })
}

// writesIntermediateRows reports whether a sink receives the updates of an operator that combines the rows of a changelog or of
// several inputs.
func writesIntermediateRows(g *jobgraph.Graph) bool {
	for n := range downstreamWhere(g, func(n *physical.Node) bool {
		return registry.Of(n.Kind).CombinesRows && !registry.FactsOf(n.Stored).StoresTable && (len(n.Inputs) > 1 || readsChangelog(n))
	}) {
		if c, ok := n.Config.(sink.Config); ok && c.Mode != connector.Append && readsChangelog(n) {
			return true
		}
	}
	return false
}

func writesUncommittedUpserts(g *jobgraph.Graph) bool {
	return anyNode(g, func(n *physical.Node, c sink.Config) bool {
		return c.Guarantee == connector.AtLeastOnce && c.Mode == connector.Upsert && !c.Deferred && readsChangelog(n)
	})
}

func pairsUpdatesByTime(g *jobgraph.Graph) bool {
	return anyNode(g, func(_ *physical.Node, c source.Config) bool { return len(c.VersionKey) > 0 })
}

// aggregates returns a test for a graph that has a matching aggregate call.
func aggregates(matches func(aggfunc.Call) bool) func(*jobgraph.Graph) bool {
	return func(g *jobgraph.Graph) bool {
		return anyNode(g, func(_ *physical.Node, config any) bool { return slices.ContainsFunc(callsOf(config), matches) })
	}
}

func callsOf(config any) []aggfunc.Call {
	switch c := config.(type) {
	case groupagg.Config:
		return c.Calls
	case over.Config:
		return c.Calls
	case sessionagg.Config:
		return c.Calls
	case windowagg.Config:
		return c.Calls
	}
	return nil
}

func isScalarSubquery(c aggfunc.Call) bool { return c.Fn == "SINGLE_VALUE" }

// isImprecise uses the type of the result, which is at least as wide as that of the argument.
func isImprecise(c aggfunc.Call) bool { return aggfunc.RequiresPrecise(c.Fn, c.Type) }

func hasUndelayedWatermark(g *jobgraph.Graph) bool {
	return anyNode(g, func(n *physical.Node, c source.Config) bool {
		return c.Declared != nil && !source.UsesProcessingTime(n.Stored.Config) && c.Declared.Watermark.String() == c.Declared.Time.String()
	}) && anyNode(g, func(n *physical.Node, _ any) bool {
		return slices.Contains(registry.FactsOf(n.Stored).Nondeterminism, registry.LateRows)
	})
}

func hasTemporalJoin(g *jobgraph.Graph) bool { return len(downstreamOf(g, temporal.Kind)) > 0 }

func hasFullWindowJoin(g *jobgraph.Graph) bool {
	return anyNode(g, func(_ *physical.Node, c equijoin.Config) bool { return c.Join == equijoin.Full && c.Closes[0] != "" })
}

func hasLagDefault(g *jobgraph.Graph) bool {
	return anyNode(g, func(_ *physical.Node, c over.Config) bool {
		return slices.ContainsFunc(c.Places, func(call over.Call) bool { return call.Default != "" })
	})
}
