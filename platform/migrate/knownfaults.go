package migrate

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// knownFaults lists the wrong results of SQL operators that their graph reveals. Today's placer corrects others by itself, such
// as the intermediate rows that sinks received. A fault that is not Unretractable is dismissed if the recompiled plan
// has the same results, so its test may be broad. Add a row when you correct a result that stored state depends on.
var knownFaults = []struct {
	fixedIn planVersion
	affects func(operator) bool
	jobgraph.Fault
}{
	{version3, retractsCorrectedCall, jobgraph.Fault{Cause: "a function has been corrected for NaN, signed zeros or large numbers, and would not retract its earlier results", Unretractable: true}},
	{version2, retractsVariance, jobgraph.Fault{Cause: "variances are now more accurate, and would not retract their earlier results", Unretractable: true}},
	{version2, substitutesNull, jobgraph.Fault{Cause: "LAG and LEAD also substitute their default for a NULL value", Unretractable: true}},
	{version2, retracts(changedAfterVersion1), jobgraph.Fault{Cause: "a function or an operator has been corrected, and would not retract its earlier results", Unretractable: true}},
	{version2, func(o operator) bool { return o.hasCall(losesPrecision) }, jobgraph.Fault{Cause: "an implicit cast rounds or truncates a value, or drops fractional seconds"}},
	{version2, ignoresSeparator, jobgraph.Fault{Cause: "LISTAGG with OVER ignores its separator"}},
	{version3, hasReluctantStar, jobgraph.Fault{Cause: "the pattern quantifier * is reluctant, like *?"}},
	{version3, alternatesZeros, jobgraph.Fault{Cause: "a floating-point group key can alternate between 0.0 and -0.0, which leaves outdated rows"}},
	{version3, groupsByJSON, jobgraph.Fault{Cause: "an array, map or row is grouped by its JSON, which merges or splits some groups"}},
	{version3, selectsLastExpiringRow, jobgraph.Fault{Cause: "the last row of a key is outdated after a temporal filter has retracted an equal row"}},
	{version3, joinsWindowsByInterval, jobgraph.Fault{Cause: "a filter on an outer interval join can make later operators use the window of the wrong input"}},
	{version3, joinsAfterWindowedOver, jobgraph.Fault{Cause: "a join on the event time loses rows that an OVER window has held back"}},
	{version3, ignoresSessionLateness, jobgraph.Fault{Cause: "late rows do not extend or merge sessions, despite the allowed lateness"}},
	{version3, expiresRowsOfTable, jobgraph.Fault{Cause: "the state TTL applies to the rows of an upsert or CDC table, so their updates leave wrong results"}},
	{version2, joinsByFloat, jobgraph.Fault{Cause: "NaN matches NaN in a join"}},
	{version2, hasNarrowSum, jobgraph.Fault{Cause: "AVG of BIGINT and sums of wide decimals can wrap around"}},
	{version2, matchesOutdatedVersions, jobgraph.Fault{Cause: "a temporal join can match outdated versions"}},
	{version2, followsFullWindowJoin, jobgraph.Fault{Cause: "after a FULL window join, the rows without a left match are dropped as late"}},
}

func (o operator) calls() []aggfunc.Call {
	if c, ok := o.Config.(aggfunc.Caller); ok {
		calls, _ := c.Aggregates()
		return calls
	}
	return nil
}

func retractsCorrectedCall(o operator) bool {
	if slices.ContainsFunc(o.calls(), func(c aggfunc.Call) bool { return c.Fn == "PERCENTILE" && o.isFloatInput(c.Column) }) {
		return o.retractsByValue()
	}
	return retracts(isCorrected)(o)
}

var pathFilter = lazyregexp.New(`[\[,]\s*\?`)

// isCorrected matches the calls whose results have changed in 0.4.
func isCorrected(n *expr.Node) bool {
	has := func(arg int, matches func(sqltype.Kind) bool) bool {
		return arg < len(n.Args) && n.Args[arg].Type.Contains(matches)
	}
	switch n.Name {
	case "GREATEST", "LEAST", "ARRAY_MAX", "ARRAY_MIN", "ARRAY_SORT": // NaN was the least value
		return has(0, sqltype.Kind.Approximate)
	case "IS DISTINCT FROM", "IS NOT DISTINCT FROM": // a nested NaN was distinct from itself
		return has(0, sqltype.Kind.Nested) && has(0, sqltype.Kind.Approximate)
	case "MAP", "MAP_UNION": // the order of the entries within a key counted
		return n.Type.Key != nil && n.Type.Key.Contains(sqltype.Kind.HasEntries)
	case "ITEM":
		return has(1, sqltype.Kind.HasEntries)
	case "JSON_VALUE", "JSON_QUERY", "JSON_EXISTS": // a filter compared large integers as DOUBLE
		return len(n.Args) > 1 && pathFilter.MatchString(n.Args[1].Value.Text)
	case "ARRAY_SLICE": // an end before the array selected the first element
		return len(n.Args) == 3 && (n.Args[2].Op != expr.OpConstant || n.Args[2].Value.Int < -1)
	default: // a cast dropped the sign of "-0.0", failed to round to the full precision, or rounded twice
		return n.IsCast() && (has(0, sqltype.Kind.Text) && (n.Type.Kind.Approximate() || n.Type.Precision == sqltype.MaxPrecision) ||
			n.Args[0].Type.Kind == sqltype.BigInt && n.Type.Kind == sqltype.Float)
	}
}

func retractsVariance(o operator) bool {
	return slices.ContainsFunc(o.calls(), func(c aggfunc.Call) bool { return aggfunc.IsVariance(c.Fn) }) && o.retractsByValue()
}

func substitutesNull(o operator) bool {
	c, _ := o.Config.(over.Config)
	return slices.ContainsFunc(c.Places, func(call over.Call) bool {
		in := o.Input(0).Schema
		value, otherwise := in.Index(call.Column), in.Index(call.Default)
		return value >= 0 && otherwise >= 0 && in.Fields[value].Type.Nullable && !in.Fields[otherwise].Type.Nullable
	})
}

func hasReluctantStar(o operator) bool {
	c, _ := o.Config.(match.Config)
	return slices.ContainsFunc(c.Pattern, func(e match.Element) bool { return e.Variable != match.Branch && e.Least == 0 && e.Most == 0 })
}

func isFloat(f schema.Field) bool {
	return f.Type.Kind == schema.Float32 || f.Type.Kind == schema.Float64
}

func (o operator) isFloatInput(column string) bool {
	at := o.Input(0).Schema.Index(column)
	return at >= 0 && isFloat(o.Input(0).Schema.Fields[at])
}

func joinsByFloat(o operator) bool {
	return ofKind(equijoin.Kind, equijoin.IntervalKind)(o.Node) && slices.ContainsFunc(firstKey(o.Stored), o.isFloatInput)
}

func alternatesZeros(o operator) bool {
	return o.Kind == groupagg.Kind && o.retractsByValue() &&
		slices.ContainsFunc(o.Output(0).Schema.Fields, func(f schema.Field) bool { return isFloat(f) && slices.Contains(firstKey(o.Stored), f.Name) })
}

func groupsByJSON(o operator) bool {
	c, _ := o.Config.(calc.Config)
	return slices.ContainsFunc(c.Columns, func(column calc.Column) bool {
		n := column.Value
		return n != nil && n.Op == expr.OpCall && n.Name == "JSON_STRING" && len(n.Args) == 1 && n.Args[0].Type.Kind.Nested() && !expr.IsJSONKey(n.Args[0].Type) &&
			o.precedes(func(reader *physical.Node) bool { return slices.Contains(slices.Concat(reader.Key...), column.Name) })
	})
}

func selectsLastExpiringRow(o operator) bool {
	c, _ := o.Config.(rank.Config)
	return c.LastWins && c.Changes && follows(o.Node, ofKind(temporalfilter.Kind))
}

// joinsWindowsByInterval cannot tell whether the join was written as an outer join.
func joinsWindowsByInterval(o operator) bool {
	isWindow := ofKind(assigner.Kind, windowagg.Kind)
	return o.Kind == equijoin.IntervalKind && !slices.ContainsFunc(producers(o.Node), func(n *physical.Node) bool { return !isWindow(n) && !follows(n, isWindow) })
}

func joinsAfterWindowedOver(o operator) bool {
	return o.Kind == over.Kind && follows(o.Node, ofKind(assigner.Kind)) && o.precedes(ofKind(equijoin.IntervalKind))
}

func ignoresSessionLateness(o operator) bool {
	c, _ := o.Config.(groupagg.Config)
	return c.Emit.Lateness > 0 && follows(o.Node, ofKind(sessionagg.Kind))
}

// expiresRowsOfTable ignores views, which only lose their old rows.
func expiresRowsOfTable(o operator) bool {
	return o.Kind != view.Kind && slices.ContainsFunc(o.State, func(s jobgraph.State) bool { return s.TTLMs > 0 }) &&
		follows(o.Node, ofKind(changelognormalize.Kind, view.MirrorKind))
}

// hasNarrowSum concerns the operators whose state has no converter.
func hasNarrowSum(o operator) bool {
	_, widened := widenSums(o.Node, o.calls())
	return widened
}

// matchesOutdatedVersions reports whether the versions of a temporal join have another key than the table's primary key, or
// come from a changelog whose updates were not paired.
func matchesOutdatedVersions(o operator) bool {
	if o.Kind != temporal.Kind || len(o.Key) < 2 {
		return false
	}
	keys := o.Input(1).Keys
	return o.Input(1).Changelog && !slices.ContainsFunc(keys, func(k native.Key) bool { return len(k.Columns) == len(o.Key[1]) }) || len(keys) == 0 && len(o.Key[1]) > 1
}

func followsFullWindowJoin(o operator) bool {
	c, _ := o.Config.(equijoin.Config)
	return c.Join == equijoin.Full && c.Closes[0] != "" &&
		o.precedes(func(n *physical.Node) bool {
			return len(n.State) > 0 && n.Kind != view.Kind && registry.Of(n.Kind).EventTime || n.Kind == groupagg.Kind
		})
}
