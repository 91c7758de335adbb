package deploy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/difference"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A backfill deletes the keys that the previous query produces when it runs again, and that the new query does not
// produce. A keyed sink is therefore exact if that second run produces every key that the sink has received, even if the
// other columns differ.

// keyTrace follows the key of a sink to the operators from which it is computed.
type keyTrace struct {
	tracer *lineage.Tracer
	// windows are the IDs of the window aggregations that produce all keys only if they keep their late rows.
	windows []string
}

// repeatsKeys reports whether a second run of a sink's query produces every key of the first, if the returned windows keep
// their late rows.
func (r *result) repeatsKeys() (windows []string, ok bool) {
	key, _ := lineage.ConnectorOf(r.Operator).Options["key"].(string)
	t := &keyTrace{tracer: r.tracer}
	if key == "" || r.encoding.retracts || !t.inputsRepeat(r.Operator, connector.KeyColumns(key, nil)) {
		return nil, false
	}
	return t.windows, true
}

// inputsRepeat reports whether a second run produces every combination of values that some input columns of o had.
func (t *keyTrace) inputsRepeat(o *jobgraph.Operator, columns []string) bool {
	return t.repeatableInput(o) || !slices.ContainsFunc(t.tracer.Producers(o.ID), func(from *jobgraph.Operator) bool { return !t.repeats(from, columns) })
}

func (t *keyTrace) repeatableInput(o *jobgraph.Operator) bool {
	return len(dependenciesIn(t.tracer.Upstream(o.ID)[1:])) == 0
}

// repeats is like inputsRepeat for the output columns of o.
func (t *keyTrace) repeats(o *jobgraph.Operator, columns []string) bool {
	if len(dependenciesOf(o)) == 0 && t.repeatableInput(o) {
		return true
	}
	key, expires := slices.Concat(o.Key...), slices.Contains(dependenciesOf(o), stateTTL)
	switch o.Kind {
	case union.Kind, difference.Kind:
		return t.inputsRepeat(o, columns)
	case calc.Kind, udf.CalcKind:
		read, ok := columnsRead(configOf[calc.Config](o), columns)
		return ok && t.inputsRepeat(o, read)
	case assigner.Kind:
		c := configOf[assigner.Config](o)
		return t.inputsRepeat(o, append(without(columns, c.As[:]...), c.Time))
	case groupagg.Kind:
		c := configOf[groupagg.Config](o)
		if c.Closes != "" {
			t.windows = append(t.windows, o.ID)
		}
		losesRetractions := c.Changes && (expires || c.Closes != "")
		return !losesRetractions && !c.Emit.Updates() && containsAll(key, columns) && t.inputsRepeat(o, key)
	case windowagg.Kind:
		c := configOf[windowagg.Config](o)
		t.windows = append(t.windows, o.ID)
		return !c.Clock && !c.Late && !c.Emit.Updates() && containsAll(key, without(columns, c.As[:]...)) &&
			(t.repeatableInput(o) || c.Time != "" && t.inputsRepeat(o, append(key, c.Time)))
	case rank.Kind:
		c := configOf[rank.Config](o)
		if c.Closes != "" {
			t.windows = append(t.windows, o.ID)
		}
		losesRetractions := c.Changes && (expires || c.Closes != "")
		return !losesRetractions && containsAll(key, without(columns, c.Number)) && (!expires && t.repeatableInput(o) || c.Last == 1 && t.inputsRepeat(o, key))
	}
	return false
}

// columnsRead returns the input columns that determine which rows a calc operator emits, and some of its output columns.
// It returns false if these depend on anything else.
func columnsRead(c calc.Config, columns []string) (read []string, ok bool) {
	c.Columns = slices.DeleteFunc(c.Columns, func(column calc.Column) bool { return !slices.Contains(columns, column.Name) })
	var values []*expr.Node
	for _, column := range c.Columns {
		values = append(values, column.Value)
	}
	if c.Where != nil {
		values = append(values, c.Where)
	}
	for _, value := range values {
		if !value.Pure() {
			return nil, false
		}
		value.Columns(func(name string) { read = append(read, name) })
	}
	return read, len(c.Columns) == len(slices.Compact(slices.Sorted(slices.Values(columns)))) && !c.ReadsWatermark()
}
