package deploy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/aggregate"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/changelog/difference"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join"
	"github.com/weirstream/weir/platform/engine/operator/join/boundedtable"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/ranking/externalsort"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/ranking/tierank"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/engine/operator/transform/repeat"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/engine/operator/transform/unnest"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/customwindow"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A result is repeatable if computing it again from the same records produces the same rows, however the partitions and
// sources are interleaved. Anything else that it depends on is a dependency. Only the operators and aggregate functions
// that are listed here can be repeatable.

const (
	impureFunction = "a non-deterministic function"
	arrivalOrder   = "the order in which rows arrive"
	lastRowOfKey   = "the order of rows that have the same key"
	lateRows       = "which rows are late"
	processingTime = "processing time"
	stateTTL       = "a state TTL"
	rounding       = "floating-point rounding"
)

var (
	// repeatableKinds have only the dependencies that dependenciesOf finds in their configuration.
	repeatableKinds = []string{
		aggregate.Kind, assigner.Kind, boundedtable.Kind, calc.Kind, changelognormalize.Kind, difference.Kind, equijoin.Kind,
		externalsort.Kind, groupagg.Kind, hashagg.Kind, hashagg.PartialKind, hashjoin.Kind, join.Kind, project.Kind, rank.Kind,
		repeat.Kind, sink.Kind, source.Kind, temporalfilter.Kind, tierank.Kind, udf.CalcKind, union.Kind, unnest.Kind, view.Kind,
		view.MirrorKind, windowagg.Kind,
	}
	// dependencyByKind describes other operators for users.
	dependencyByKind = map[string]string{
		customwindow.Kind: lateRows, equijoin.IntervalKind: lateRows, match.Kind: lateRows, sessionagg.Kind: lateRows, temporal.Kind: lateRows,
		over.Kind: arrivalOrder, lookupjoin.Kind: "a lookup join", predict.Kind: "a model",
		udf.AwaitCalcKind: "a function that awaits endpoints", udf.Kind: "a keyed or table function",
	}
	// The aggregate functions that do not depend on the order of their input. That order affects the rounding of some.
	exactAggregates   = []string{"APPROX_COUNT_DISTINCT", "COLLECT", "COUNT", "MAX", "MIN", "PERCENTILE", "SINGLE_VALUE"}
	roundedAggregates = []string{"AVG", "STDDEV", "STDDEV_POP", "STDDEV_SAMP", "SUM", "VARIANCE", "VAR_POP", "VAR_SAMP"}
)

// configOf returns an operator's configuration. Fields that the operator does not have remain zero.
func configOf[Config any](o *jobgraph.Operator) (c Config) {
	_ = json.Unmarshal(o.Config, &c) // the planner has validated it, and some operators have none
	return c
}

// commonConfig contains the fields that mean the same in the configurations of several operators.
type commonConfig struct {
	Calls     []aggfunc.Call `json:"calls"`
	Closes    any            `json:"closes"`
	Condition *expr.Node     `json:"condition"`
}

// dependenciesOf names the dependencies of one operator.
func dependenciesOf(o *jobgraph.Operator) (found []string) {
	add := func(applies bool, name string) {
		if applies {
			found = append(found, name)
		}
	}
	if name := dependencyByKind[o.Kind]; name != "" {
		found = append(found, name)
	} else if !slices.Contains(repeatableKinds, o.Kind) {
		found = append(found, planner.Title(o))
	}
	switch o.Kind {
	case source.Kind:
		found = sourceDependencies(o)
	case calc.Kind, udf.CalcKind:
		c := configOf[calc.Config](o)
		add(!isPure(c.Where) || slices.ContainsFunc(c.Columns, func(c calc.Column) bool { return !isPure(c.Value) }), impureFunction)
		add(c.ReadsWatermark(), lateRows)
	case project.Kind:
		add(configOf[project.Config](o).KindColumn != "", arrivalOrder)
	case rank.Kind, externalsort.Kind:
		c, ties := configOf[rank.Config](o), hasTies(o)
		keepsLast := c.LastWins && len(c.Order) == 0 // as before a sink whose key is not known to be unique
		add(ties && keepsLast, lastRowOfKey)
		add(ties && !keepsLast, arrivalOrder)
	case over.Kind:
		add(configOf[over.Config](o).Time != "", lateRows)
	case windowagg.Kind:
		clock := configOf[windowagg.Config](o).Clock
		add(clock, processingTime)
		add(!clock, lateRows)
	}
	c := configOf[commonConfig](o)
	add(c.Closes != nil, lateRows)
	add(!isPure(c.Condition) && o.Kind != temporalfilter.Kind, impureFunction) // a backfill reproduces the filter's clock
	for _, call := range c.Calls {
		rounded := slices.Contains(roundedAggregates, call.Fn)
		add(call.Module != "" || !rounded && !slices.Contains(exactAggregates, call.Fn), arrivalOrder)
		add(rounded && call.Type.Kind.Approximate(), rounding)
	}
	add(slices.ContainsFunc(o.State, func(s jobgraph.State) bool { return s.TTLMs > 0 }), stateTTL)
	return found
}

func isPure(n *expr.Node) bool { return n == nil || n.Pure() }

func sourceDependencies(o *jobgraph.Operator) (found []string) {
	c := lineage.ConnectorOf(o)
	readsToCurrentEnd := c.Kind != connectors.Topic && len(c.Settings().With(connector.RoleEnd)) > 0 && backfill.IsBounded(o) // a topic is held at its earlier end
	if backfill.IsScan(o) || readsToCurrentEnd {
		found = append(found, "the current contents of source "+o.ID)
	}
	if source.UsesProcessingTime(o.Config) {
		found = append(found, processingTime)
	}
	for option := range c.Options {
		if strings.HasPrefix(option, "metadata.") && backfill.IsCDC(o) { // a snapshot has other positions and times
			found = append(found, "the metadata columns of source "+o.ID)
		}
	}
	return found
}

// hasTies reports whether different rows of a ranking or a sort can compare as equal.
func hasTies(o *jobgraph.Operator) bool {
	compared := slices.Concat(o.Key...)
	for _, by := range configOf[rank.Config](o).Order {
		compared = append(compared, by.Column)
	}
	columns, err := schema.Parse(o.Inputs[0])
	return err != nil || !containsAll(compared, columns.Names())
}

func containsAll(set, items []string) bool { return len(without(items, set...)) == 0 }

func without(set []string, items ...string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(item string) bool { return slices.Contains(items, item) })
}

// dependenciesIn returns the dependencies of some operators as a sorted set.
func dependenciesIn(operators []*jobgraph.Operator) []string {
	found := map[string]bool{}
	for _, o := range operators {
		for _, name := range dependenciesOf(o) {
			found[name] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// dependencies names the reasons why a backfill can change a result. Rounding counts only for a changelog, whose
// retractions must equal the rows that were written. An append-only sink is affected only through its state.
func (r *result) dependencies() (found []string) {
	if r.maintained {
		found = dependenciesIn(r.upstream)
	} else {
		found = r.stateDependencies()
	}
	for _, id := range r.versionedCDC {
		found = append(found, "earlier versions of the rows of source "+id)
	}
	if !r.encoding.retracts {
		found = without(found, rounding)
	}
	return found
}

// stateDependencies returns the dependencies of the state from which a result is computed.
func (r *result) stateDependencies() (found []string) {
	for _, o := range r.upstream {
		if len(o.State) == 0 {
			continue
		}
		own := dependenciesOf(o)
		if o.Kind == windowagg.Kind || o.Kind == groupagg.Kind { // the state contains open windows, which have no late rows
			own = without(own, lateRows)
		}
		found = slices.Concat(found, own, dependenciesIn(r.tracer.Upstream(o.ID)[1:]))
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// endangered returns an *obstacle if a backfill could change an existing result in a way that the edit does not ask for.
func (p *planned) endangered(all []outcome) error {
	for _, o := range all {
		if o.previous == nil {
			continue
		}
		if o.previous.Incomplete {
			return &obstacle{reason: fmt.Sprintf("it would also recompute %s, which was %s", o.name, incompleteReason)}
		}
		found := o.previous.dependencies()
		if slices.ContainsFunc(o.upstream, func(u *jobgraph.Operator) bool { return sqlTTLChanges(p.oldGraph, u) }) {
			found = without(found, stateTTL)
		}
		if len(found) > 0 {
			return &obstacle{reason: fmt.Sprintf("it could change the rows of %s, which depend on %s", o.name, enumerate(found))}
		}
	}
	return nil
}
