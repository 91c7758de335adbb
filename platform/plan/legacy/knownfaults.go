package legacy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// UpgradeHint explains how to remove the known faults of a pipeline.
const UpgradeHint = "upgrade the pipeline with weir pipeline apply FILE.sql --replan; see docs/operate/plan-versions.md first"

// knownFaults lists the wrong results that a plan has unless its version has a feature.
var knownFaults = []struct {
	fixedBy planversion.Feature
	affects func(*jobgraph.Graph) bool
	text    string
}{
	{planversion.Optimizer, func(*jobgraph.Graph) bool { return true }, "some conversions, subqueries and time operations return wrong results"},
	{planversion.GreedyStar, hasReluctantStar, "the pattern quantifier * is reluctant, like *?"},
	{planversion.PositiveZeroKeys, groupsByFloat, "a floating-point group key can alternate between 0.0 and -0.0, which can leave outdated rows"},
	{planversion.ViewDeadLetters, repeatsDeadLettersOfViews, "dead letters can be duplicated after a failure"},
	{planversion.ExpiryOrder, selectsLastExpiringRow, "the last row of a key can be outdated after a temporal filter has retracted an equal row"},
	{planversion.CorrectedValues, hasUncorrectedValues, "some functions and nested group keys are wrong for NaN and other unusual values"},
	{planversion.StableWindows, joinsWindowsByInterval, "a filter on an outer interval join can make later operators use the window of the wrong input"},
	{planversion.WindowRankTimes, joinsAfterWindowedOver, "a join on the event time can lose rows that an OVER window has held back until the end of their window"},
	{planversion.SessionRows, aggregatesSessionsWithoutLateness, "late rows do not extend or merge sessions, despite the allowed lateness"},
	{planversion.TableBoundedState, expiresRowsOfTable, "the state TTL applies to the rows of an upsert or CDC table, so their updates can leave wrong results"},
	{planversion.NetChanges, writesIntermediateRows, "a sink can receive intermediate rows that were never part of the result"},
	{planversion.NetChanges, writesUncommittedUpserts, "an at-least-once sink can keep outdated rows after a failure"},
	{planversion.NetChanges, pairsUpdatesByTime, "a temporal join treats an update as a delete if its two records are far apart"},
	{planversion.RetractableErrors, aggregates(isScalarSubquery), "a scalar subquery fails the job if it has two rows, even during an update"},
	{planversion.ExactTypes, aggregates(isImprecise), "AVG of BIGINT and sums of wide decimals can wrap around, and variances can be inaccurate"},
	{planversion.TimeSemantics, hasUndelayedWatermark, "rows with equal event times can be dropped as late"},
	{planversion.TimeSemantics, hasTemporalJoin, "a temporal join can match outdated versions"},
	{planversion.TimeSemantics, hasFullWindowJoin, "operators after a FULL window join drop the rows without a left match as late"},
	{planversion.Optimizer, hasLagDefault, "LAG and LEAD also substitute their default for a NULL value"},
}

// compiledID matches the IDs that the SQL compiler assigns.
var compiledID = lazyregexp.New(`_[0-9a-f]{10}($|\.)`)

// KnownFaults describes the faults of its plan version that can affect a SQL pipeline. It returns an empty string if there
// are none, or if the graph is that of a pipeline file.
func KnownFaults(g *jobgraph.Graph) string {
	isSQL := g.PlanVersion != 0
	for _, o := range g.Operators() {
		isSQL = isSQL || compiledID.MatchString(o.ID)
	}
	var found []string
	version := planversion.Of(g)
	for _, f := range knownFaults {
		if isSQL && !version.Has(f.fixedBy) && f.affects(g) {
			found = append(found, f.text)
		}
	}
	if len(found) == 0 {
		return ""
	}
	return fmt.Sprintf("in plan version %d, %s", version, strings.Join(found, "; "))
}

func hasReluctantStar(g *jobgraph.Graph) bool {
	for _, c := range physical.Nodes[match.Config](g) {
		if slices.ContainsFunc(c.Pattern, func(e match.Element) bool { return e.Variable != match.Branch && e.Least == 0 && e.Most == 0 }) {
			return true
		}
	}
	return false
}

func groupsByFloat(g *jobgraph.Graph) bool {
	for o := range physical.Nodes[groupagg.Config](g) {
		out, err := schema.Parse(o.Outputs[0])
		if err == nil && slices.ContainsFunc(out.Fields, func(f schema.Field) bool {
			return (f.Type.Kind == schema.Float32 || f.Type.Kind == schema.Float64) && slices.Contains(o.Key[0], f.Name)
		}) {
			return true
		}
	}
	return false
}

// hasUncorrectedValues ignores casts, which are very common and differ only in the sign of a zero or in extreme inputs.
func hasUncorrectedValues(g *jobgraph.Graph) (found bool) {
	var keys []string
	for _, o := range g.Operators() {
		keys = append(keys, slices.Concat(o.Key...)...)
	}
	for _, c := range physical.Nodes[calc.Config](g) {
		for _, column := range append(c.Columns, calc.Column{Value: c.Where}) {
			column.Value.Walk(func(n *expr.Node) {
				isKey := n == column.Value && n.Op == expr.OpCall && n.Name == "JSON_STRING" && slices.Contains(keys, column.Name)
				found = found || n.HasCorrection() && !n.IsCast() || isKey && !expr.IsJSONKey(n.Args[0].Type)
			})
		}
	}
	return found
}

func repeatsDeadLettersOfViews(g *jobgraph.Graph) bool {
	hasView, repeats := false, false
	for _, o := range g.Operators() {
		c := physical.As[sink.Config](o)
		hasView = hasView || physical.Is[view.Config](o)
		repeats = repeats || c != nil && deadletter.IsSink(o.ID) && c.Guarantee == connector.AtLeastOnce
	}
	return hasView && repeats
}

func selectsLastExpiringRow(g *jobgraph.Graph) bool {
	filters, selects := false, false
	for _, o := range g.Operators() {
		c := physical.As[rank.Config](o)
		filters = filters || physical.Is[temporalfilter.Config](o)
		selects = selects || c != nil && c.LastWins && c.Changes
	}
	return filters && selects
}

// joinsWindowsByInterval reports whether both inputs of an interval join have passed a window. The graph does not show whether
// the join was written as an outer join.
func joinsWindowsByInterval(g *jobgraph.Graph) bool {
	windowed := downstreamOf(g, assigner.Kind, windowagg.Kind)
	for n := range windowed {
		if n.Kind == equijoin.IntervalKind && windowed[n.Producers[0].Node] && windowed[n.Producers[1].Node] {
			return true
		}
	}
	return false
}

// joinsAfterWindowedOver reports whether rows pass a window, an OVER window and then an interval join.
func joinsAfterWindowedOver(g *jobgraph.Graph) bool {
	windowed := map[string]bool{} // by ID, because each search loads its own nodes
	for n := range downstreamOf(g, assigner.Kind) {
		windowed[n.Stored.ID] = true
	}
	for n := range downstreamWhere(g, func(n *physical.Node) bool { return n.Kind == over.Kind && windowed[n.Stored.ID] }) {
		if n.Kind == equijoin.IntervalKind {
			return true
		}
	}
	return false
}

// aggregatesSessionsWithoutLateness reports whether an aggregation allows lateness, but the sessions that it reads do not.
func aggregatesSessionsWithoutLateness(g *jobgraph.Graph) bool {
	for n := range downstreamOf(g, sessionagg.Kind) { // sessions with lateness cannot feed a window
		if c := physical.As[groupagg.Config](n.Stored); c != nil && c.Emit.Lateness > 0 {
			return true
		}
	}
	return false
}

// expiresRowsOfTable reports whether state after an upsert or CDC table has a TTL. A view alone only loses its old rows.
func expiresRowsOfTable(g *jobgraph.Graph) bool {
	for n := range downstreamOf(g, changelognormalize.Kind, view.MirrorKind) {
		if n.Kind != view.Kind && slices.ContainsFunc(n.State, func(s jobgraph.State) bool { return s.TTLMs > 0 }) {
			return true
		}
	}
	return false
}

// downstreamOf returns the operators of some kinds, and all that their rows reach.
func downstreamOf(g *jobgraph.Graph, kinds ...string) map[*physical.Node]bool {
	return downstreamWhere(g, func(n *physical.Node) bool { return slices.Contains(kinds, n.Kind) })
}

// downstreamWhere is like downstreamOf for the operators that match.
func downstreamWhere(g *jobgraph.Graph, matches func(*physical.Node) bool) map[*physical.Node]bool {
	nodes, reached := physical.LoadPlan(g).Nodes, map[*physical.Node]bool{}
	for before := -1; before < len(reached); {
		before = len(reached)
		for _, n := range nodes {
			for _, from := range n.Producers {
				if reached[from.Node] || matches(n) {
					reached[n] = true
				}
			}
		}
	}
	return reached
}
