package deploy

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A state entry gets its expiry time when it is written, so a changed TTL does not affect existing entries.

// ttlChanges reports whether any state that an operator keeps from an earlier revision has another TTL.
func ttlChanges(from *jobgraph.Graph, o *jobgraph.Operator) bool {
	_, old, ok := from.Operator(o.ID)
	return ok && slices.ContainsFunc(o.State, func(now jobgraph.State) bool {
		return slices.ContainsFunc(old.State, func(was jobgraph.State) bool { return was.Name == now.Name && was.TTLMs != now.TTLMs })
	})
}

// sqlTTLChanges is like ttlChanges for SQL operators, whose state a backfill can rebuild.
func sqlTTLChanges(from *jobgraph.Graph, o *jobgraph.Operator) bool {
	return planner.Label(o) != "" && o.Kind != udf.Kind && ttlChanges(from, o)
}

// warnOfTTLChanges adds one warning for all operators whose state is kept with another TTL.
func (p *planned) warnOfTTLChanges() {
	if p.oldGraph == nil {
		return
	}
	var names []string
	for _, o := range p.Graph.Operators() {
		if ttlChanges(p.oldGraph, o) {
			names = append(names, cmp.Or(planner.Label(o), o.ID))
		}
	}
	if len(names) > maxNamedStates {
		names = append(names[:maxNamedStates], "other operators")
	}
	if len(names) > 0 {
		p.warn("to apply the TTL to all state, rebuild the pipeline, for example with --backfill",
			"the changed TTL of %s applies to an existing entry only after its next update; until then, the entry keeps its previous expiry time, or none", enumerate(names))
	}
}
