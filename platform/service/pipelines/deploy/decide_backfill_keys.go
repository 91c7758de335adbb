package deploy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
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
	trace := registry.FactsOf(o).KeyOrigin
	if trace == nil {
		return false
	}
	origin := trace(columns)
	if origin.NeedsLateRows {
		t.windows = append(t.windows, o.ID)
	}
	return origin.SameInput && t.repeatableInput(o) || origin.SameColumns && t.inputsRepeat(o, origin.Columns)
}
