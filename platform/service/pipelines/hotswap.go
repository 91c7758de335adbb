package pipelines

import (
	"github.com/weirstream/weir/platform/engine/operator/calc"
	"github.com/weirstream/weir/platform/engine/operator/repeat"
	"github.com/weirstream/weir/platform/engine/operator/udf"
	"github.com/weirstream/weir/platform/engine/operator/union"
	"github.com/weirstream/weir/platform/engine/operator/unnest"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// mayDiffer is what tasks can take over while they run. Operators of SQL are named by what they
// compute and what they read from, so a new condition gives all behind it other names: that
// matters where something is kept under them.
var mayDiffer = jobgraph.Leeway{
	udf.Kind:      jobgraph.Config,
	udf.CalcKind:  jobgraph.Config | jobgraph.Name,
	calc.Kind:     jobgraph.Config | jobgraph.Name,
	union.Kind:    jobgraph.Name,
	assigner.Kind: jobgraph.Name,
	unnest.Kind:   jobgraph.Name,
	repeat.Kind:   jobgraph.Name,
}

// takeover says how a plan takes over from tasks that run; empty if none do, or nothing changes.
func (p *planned) takeover() string {
	if p.old == nil || p.savepoint != nil || p.old.Job.State != catalog.JobRunning || p.graph == p.old.Current.Graph {
		return ""
	}
	if why := jobgraph.Unlike(p.oldGraph, p.Graph, mayDiffer); why != "" {
		return "tasks restart briefly: " + why
	}
	return "hot swap: tasks keep running and switch at a barrier"
}
