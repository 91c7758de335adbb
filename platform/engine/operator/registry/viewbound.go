package registry

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// StateBoundIn is StateBoundOf for an operator of a graph. A view without a key stores all current rows of its input,
// so it is bounded if the operator that produces them keeps a limited number of rows per key.
func StateBoundIn(g *jobgraph.Graph, stage *jobgraph.Stage, o *jobgraph.Operator) StateBound {
	bound := StateBoundOf(o)
	if o.Kind != view.Kind || bound != Unbounded {
		return bound
	}
	stage, o = soleInput(g, stage, o)
	for o != nil && o.Kind == calc.Kind {
		stage, o = soleInput(g, stage, o)
	}
	if o != nil && retractsAllRows(o) {
		return StateBoundOf(o)
	}
	if o == nil || !replacesRows(o) {
		return Unbounded
	}
	return ByKeys
}

// soleInput returns the operator that feeds o, or nil unless there is exactly one.
func soleInput(g *jobgraph.Graph, stage *jobgraph.Stage, o *jobgraph.Operator) (*jobgraph.Stage, *jobgraph.Operator) {
	if len(o.Upstream) != 1 {
		return nil, nil
	}
	port := o.Upstream[0]
	if port.Operator >= 0 {
		return stage, &stage.Operators[port.Operator]
	}
	var from *jobgraph.Stage
	var input *jobgraph.Operator
	for _, e := range g.Edges {
		if e.To != stage.ID || e.Input != port.Output {
			continue
		}
		if input != nil {
			return nil, nil
		}
		from = &g.Stages[e.From]
		input = &from.Operators[e.Operator]
	}
	return from, input
}

// replacesRows reports whether an operator's result has a limited number of rows per key. An aggregation or top-N by
// window, or with a TTL, forgets keys whose rows stay in the result.
func replacesRows(o *jobgraph.Operator) bool {
	bound := StateBoundOf(o)
	switch o.Kind {
	case groupagg.Kind, hashagg.Kind:
		return bound != ByWatermark && bound != ByTTL
	case rank.Kind:
		return bound == ByKeys
	}
	return false
}

// retractsAllRows reports whether an operator is a temporal filter from whose result every row ages out.
func retractsAllRows(o *jobgraph.Operator) bool {
	var c temporalfilter.Config
	return o.Kind == temporalfilter.Kind && json.Unmarshal(o.Config, &c) == nil && expr.CeasesToHold(c.Condition)
}
