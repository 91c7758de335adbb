package registry

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join/boundedtable"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/ranking/externalsort"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/platform/engine/operator/transform/unnest"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The aggregate functions that do not depend on the order of their input. That order affects the rounding of some.
var (
	exactAggregates   = []string{"APPROX_COUNT_DISTINCT", "COLLECT", "COUNT", "MAX", "MIN", "PERCENTILE", "SINGLE_VALUE"}
	roundedAggregates = []string{"AVG", "STDDEV", "STDDEV_POP", "STDDEV_SAMP", "SUM", "VARIANCE", "VAR_POP", "VAR_SAMP"}
)

func (f *Facts) aggregates(calls []aggfunc.Call) {
	for i := range calls {
		call := &calls[i]
		rounded := slices.Contains(roundedAggregates, call.Fn)
		ordered := call.Module == "" && !rounded && !slices.Contains(exactAggregates, call.Fn)
		f.FollowsArrival = f.FollowsArrival || ordered
		f.dependsOn(ArrivalOrder, call.Module != "" || ordered)
		f.dependsOn(Rounding, rounded && call.Type.Kind.Approximate())
	}
}

func (f *Facts) evaluates(n *expr.Node) { f.dependsOn(ImpureFunction, n != nil && !n.Pure()) }

// emitsAtWatermark declares that rows are emitted when the watermark passes their time or their window.
func (f *Facts) emitsAtWatermark(delay int64, emit trigger.Emit) {
	f.Timing = append(f.Timing, []any{delay, emit})
}

// closesWindows declares, if it applies, that results are emitted per window and that later rows are dropped.
func (f *Facts) closesWindows(applies bool) {
	if f.dependsOn(LateRows, applies); applies {
		f.emitsAtWatermark(0, trigger.Emit{})
	}
}

// sorts declares how ties are broken, if different rows can compare as equal.
func (f *Facts) sorts(o *jobgraph.Operator, order []ordering.By, lastWins bool) {
	compared := slices.Concat(o.Key...)
	for _, by := range order {
		compared = append(compared, by.Column)
	}
	columns, err := schema.Parse(o.Inputs[0])
	ties := err != nil || !containsAll(compared, columns.Names())
	keepsLast := lastWins && len(order) == 0 // as before a sink whose key is not known to be unique
	f.FollowsArrival = ties && len(order) == 0
	f.dependsOn(LastRowOfKey, ties && keepsLast)
	f.dependsOn(ArrivalOrder, ties && !keepsLast)
}

func containsAll(set, items []string) bool { return len(without(items, set...)) == 0 }

func without(set []string, items ...string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(item string) bool { return slices.Contains(items, item) })
}

// sameColumns is the KeyOrigin of an operator that forwards its rows.
func sameColumns(columns []string) KeyOrigin { return KeyOrigin{SameColumns: true, Columns: columns} }

func calcFacts(_ *jobgraph.Operator, c *calc.Config) Facts {
	f := Facts{Projection: true, Computed: map[string]bool{}, UsesWatermark: c.ReadsWatermark()}
	f.evaluates(c.Where)
	for _, column := range c.Columns {
		if f.evaluates(column.Value); column.Value.Op == expr.OpCall {
			f.Computed[column.Name] = column.Value.Type.Nullable
		}
	}
	f.dependsOn(LateRows, f.UsesWatermark)
	f.dependsOn(ArrivalOrder, c.KindColumn != "")
	f.KeyOrigin = func(columns []string) KeyOrigin { return columnsRead(*c, columns) }
	return f
}

// columnsRead returns the input columns that determine which rows a projection emits, and some of its output columns.
func columnsRead(c calc.Config, columns []string) KeyOrigin {
	c.Columns = slices.DeleteFunc(slices.Clone(c.Columns), func(column calc.Column) bool { return !slices.Contains(columns, column.Name) })
	var values []*expr.Node
	for _, column := range c.Columns {
		values = append(values, column.Value)
	}
	if c.Where != nil {
		values = append(values, c.Where)
	}
	var read []string
	for _, value := range values {
		if !value.Pure() {
			return KeyOrigin{}
		}
		value.Columns(func(name string) { read = append(read, name) })
	}
	allFound := len(c.Columns) == len(slices.Compact(slices.Sorted(slices.Values(columns))))
	return KeyOrigin{SameColumns: allFound && !c.ReadsWatermark(), Columns: read}
}

func projectFacts(_ *jobgraph.Operator, c *project.Config) (f Facts) {
	f.dependsOn(ArrivalOrder, c.KindColumn != "")
	return f
}

func unnestFacts(_ *jobgraph.Operator, c *unnest.Config) (f Facts) {
	f.evaluates(c.Where)
	return f
}

func hashAggregationFacts(_ *jobgraph.Operator, c *groupagg.Config) (f Facts) {
	f.aggregates(c.Calls)
	if c.Closes != "" {
		f.dependsOn(LateRows, true)
		f.emitsAtWatermark(c.Delay, c.Emit)
	}
	return f
}

func groupFacts(o *jobgraph.Operator, c *groupagg.Config) Facts {
	f := hashAggregationFacts(o, c)
	f.StoresOpenWindows, f.EmitsAtEnd, f.Accumulators = true, c.Always && c.AtEnd, &Accumulators{c.Calls, c.Changes}
	f.KeyOrigin = func(columns []string) KeyOrigin {
		key, losesRetractions := slices.Concat(o.Key...), c.Changes && (hasTTL(o) || c.Closes != "")
		return KeyOrigin{SameColumns: !losesRetractions && !c.Emit.Updates() && containsAll(key, columns), Columns: key, NeedsLateRows: c.Closes != ""}
	}
	return f
}

func partialAggregationFacts(_ *jobgraph.Operator, c *hashagg.PartialConfig) (f Facts) {
	f.aggregates(c.Calls)
	return f
}

func assignerFacts(_ *jobgraph.Operator, c *assigner.Config) Facts {
	return Facts{
		Timing:    [][]any{{c.Window, c.Size, c.Slide, c.Offset, c.Zone}},
		KeyOrigin: func(columns []string) KeyOrigin { return sameColumns(append(without(columns, c.As[:]...), c.Time)) },
	}
}

func windowFacts(o *jobgraph.Operator, c *windowagg.Config) Facts {
	f := Facts{
		Timing:            [][]any{{c.Window, c.Size, c.Slide, c.Offset, c.Zone}},
		StoresOpenWindows: true, Accumulators: &Accumulators{Calls: c.Calls}, ignoresWatermark: c.Clock,
	}
	f.emitsAtWatermark(0, c.Emit)
	f.dependsOn(ProcessingTime, c.Clock)
	f.dependsOn(LateRows, !c.Clock)
	f.aggregates(c.Calls)
	f.KeyOrigin = func(columns []string) KeyOrigin {
		key := slices.Concat(o.Key...)
		keyed := !c.Clock && !c.Late && !c.Emit.Updates() && containsAll(key, without(columns, c.As[:]...))
		return KeyOrigin{SameInput: keyed, SameColumns: keyed && c.Time != "", Columns: append(key, c.Time), NeedsLateRows: true}
	}
	return f
}

func sessionFacts(_ *jobgraph.Operator, c *sessionagg.Config) Facts {
	f := Facts{Nondeterminism: []string{LateRows}, TimedByRows: true}
	f.aggregates(c.Calls)
	return f
}

func overFacts(_ *jobgraph.Operator, c *over.Config) Facts {
	f := Facts{Nondeterminism: []string{ArrivalOrder}}
	f.closesWindows(c.Time != "" || c.Closes != "")
	f.aggregates(c.Calls)
	return f
}

func rankFacts(o *jobgraph.Operator, c *rank.Config) (f Facts) {
	f.sorts(o, c.Order, c.LastWins)
	f.closesWindows(c.Closes != "")
	f.KeyOrigin = func(columns []string) KeyOrigin {
		key, losesRetractions := slices.Concat(o.Key...), c.Changes && (hasTTL(o) || c.Closes != "")
		keyed := !losesRetractions && containsAll(key, without(columns, c.Number))
		return KeyOrigin{SameInput: keyed && !hasTTL(o), SameColumns: keyed && c.Last == 1, Columns: key, NeedsLateRows: c.Closes != ""}
	}
	return f
}

func sortFacts(o *jobgraph.Operator, c *externalsort.Config) (f Facts) {
	f.sorts(o, c.Order, c.LastWins)
	return f
}

func joinFacts(_ *jobgraph.Operator, c *equijoin.Config) (f Facts) {
	f.closesWindows(c.Closes[0] != "" || c.Closes[1] != "")
	f.evaluates(c.Condition)
	return f
}

func hashJoinFacts(_ *jobgraph.Operator, c *hashjoin.Config) (f Facts) {
	f.evaluates(c.Condition)
	return f
}

func intervalJoinFacts(_ *jobgraph.Operator, c *equijoin.IntervalConfig) Facts {
	f := Facts{Nondeterminism: []string{LateRows}, DelaysWatermark: true, TimedByRows: c.Join != equijoin.Inner}
	if !f.TimedByRows {
		f.Timing = [][]any{{equijoin.IntervalKind, c.From, c.To, c.Delay}}
	}
	f.evaluates(c.Condition)
	return f
}

func temporalJoinFacts(_ *jobgraph.Operator, c *temporal.Config) Facts {
	f := Facts{ReadsVersions: true}
	f.closesWindows(true)
	f.evaluates(c.Condition)
	return f
}

func boundedTableFacts(_ *jobgraph.Operator, c *boundedtable.Config) (f Facts) {
	f.evaluates(c.Condition)
	return f
}

func lookupFacts(_ *jobgraph.Operator, c *lookupjoin.Config) Facts {
	f := Facts{Nondeterminism: []string{"a lookup join"}, Lookup: &LookupTable{c.Connector, c.Options, c.Columns, c.Key, c.RightKey}}
	f.evaluates(c.Condition)
	return f
}

func udfFacts(_ *jobgraph.Operator, c *udf.Config) Facts {
	f := Facts{Nondeterminism: []string{"a keyed or table function"}}
	if c.Workflow && len(c.Workflows) > 0 {
		f.Workflow = c.Address
	}
	return f
}

func dispatchFacts(_ *jobgraph.Operator, c *dispatch.Config) Facts {
	return Facts{Nondeterminism: []string{ArrivalOrder}, FunctionTypes: c.Types}
}

func rowKindFacts(_ *jobgraph.Operator, c *rowkind.Config) Facts {
	return Facts{Nondeterminism: []string{ArrivalOrder}, DecodesChanges: c.Changes(), EmitsHistory: c.As != ""}
}
