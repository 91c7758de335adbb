package deploy

import (
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// takeover says how a plan takes over from tasks that run; empty if none do, or nothing changes.
func (p *planned) takeover() string {
	if p.old == nil || p.savepoint != nil || p.old.Job.State != catalog.JobRunning || p.graph == p.old.Current.Graph {
		return ""
	}
	if why := jobgraph.Unlike(p.oldGraph, p.Graph, registry.HotSwap()); why != "" {
		if isGenerated(p.Graph) { // the reason would name operators that the user has not written
			why = "the change affects more than filters, expressions and function code"
		}
		return "tasks restart briefly: " + why
	}
	return "hot swap: tasks keep running and switch at a barrier"
}
