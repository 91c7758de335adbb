package deploy

import (
	"bytes"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// takeover describes how a plan replaces the running tasks. It is empty if none are running or nothing changes.
func (c *comparison) takeover() string {
	if c.old == nil || c.savepoint != nil || c.old.Job.State != catalog.JobRunning || c.final.digest == c.old.Current.Graph {
		return ""
	}
	if why := c.restartReason(); why != "" {
		if isGenerated(c.Graph) { // the reason would name operators that the user has not written
			why = "the change affects more than filters, expressions and function code"
		}
		return "tasks restart briefly: " + why
	}
	return "hot swap: tasks keep running and switch at a barrier"
}

// restartReason returns why running tasks cannot switch to the plan at a barrier, or an empty string if they can.
func (p *plan) restartReason() string {
	if why := jobgraph.Unlike(p.oldGraph, p.Graph, registry.HotSwap()); why != "" {
		return why
	}
	for _, o := range p.Graph.Operators() {
		if _, old, ok := p.oldGraph.Operator(o.ID); ok && registry.Awaits(o) && !bytes.Equal(old.Config, o.Config) {
			return "function " + o.ID + " can await"
		}
	}
	return ""
}
