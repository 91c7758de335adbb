package registry

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// BroadcastLoaders returns the IDs of the operators for which operator.Context.LoadsBroadcast is set. They keep a
// function's broadcast state and are not restored, or belong to a stage that feeds such an operator.
//
// A stage that also feeds the waiting inputs of a function would be stopped by their backpressure before it has read its
// backlog. The operators whose broadcast state depends on such a stage are therefore returned as blocked.
func BroadcastLoaders(g *jobgraph.Graph, restored func(id string) bool) (loaders map[string]bool, blocked []string) {
	var changes []jobgraph.Edge // from the operators that keep broadcast state to their functions
	var waiting []jobgraph.StageID
	for _, e := range g.Edges {
		if o := &g.Stages[e.From].Operators[e.Operator]; e.Partitioning != jobgraph.Broadcast || e.Schema != udf.ChangeSchema.String() || restored(o.ID) {
			continue
		}
		changes = append(changes, e)
		for _, other := range g.Edges {
			if other.To == e.To && other.Input != e.Input {
				waiting = addUpstream(waiting, g, other.From)
			}
		}
	}
	loaders = map[string]bool{}
	for _, e := range changes {
		stages := addUpstream(nil, g, e.From)
		if slices.ContainsFunc(stages, func(s jobgraph.StageID) bool { return slices.Contains(waiting, s) }) {
			blocked = append(blocked, g.Stages[e.From].Operators[e.Operator].ID)
			continue
		}
		for stage, o := range g.Operators() {
			if slices.Contains(stages, stage.ID) {
				loaders[o.ID] = true
			}
		}
	}
	return loaders, blocked
}

// addUpstream adds a stage and all stages that feed it to a set.
func addUpstream(set []jobgraph.StageID, g *jobgraph.Graph, stage jobgraph.StageID) []jobgraph.StageID {
	if slices.Contains(set, stage) {
		return set
	}
	set = append(set, stage)
	for _, e := range g.Edges {
		if e.To == stage {
			set = addUpstream(set, g, e.From)
		}
	}
	return set
}
