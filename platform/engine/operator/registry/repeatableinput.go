package registry

import (
	"encoding/json"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// RepeatableInputs returns the IDs of the awaiting operators for which operator.Context.RepeatableInput is set.
func RepeatableInputs(g *jobgraph.Graph) map[string]bool {
	found := map[string]bool{}
	for s := range g.Stages {
		stage := &g.Stages[s]
		for i := range stage.Operators {
			if o := &stage.Operators[i]; Awaits(o) {
				found[o.ID] = readsPartitionedLog(g, stage, o) && !g.HasParallelPaths(stage.ID, i)
			}
		}
	}
	return found
}

// readsPartitionedLog reports whether only deterministic projections lie between an operator and one partitioned log.
func readsPartitionedLog(g *jobgraph.Graph, stage *jobgraph.Stage, o *jobgraph.Operator) bool {
	if stage, o = soleInput(g, stage, o); o == nil || len(ExternalDependencies(o)) > 0 {
		return false
	}
	if o.Kind == source.Kind {
		var c source.Config
		return json.Unmarshal(o.Config, &c) == nil && connectors.SourceCapabilities(c.Connector).PartitionedLog
	}
	f := FactsOf(o)
	return f.Projection && len(f.Nondeterminism) == 0 && readsPartitionedLog(g, stage, o)
}
