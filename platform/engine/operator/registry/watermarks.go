package registry

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// NewWatermarkTracker returns the watermark tracker for a region whose tasks also run on the given number of other workers.
func NewWatermarkTracker(g *jobgraph.Graph, region jobgraph.Region, peers int) *operator.WatermarkTracker {
	var use source.TimeUse
	for _, stage := range region.Stages {
		for i := range g.Stages[stage].Operators {
			op := &g.Stages[stage].Operators[i]
			d := Of(op.Kind)
			use.Native, use.Functions = use.Native || d.EventTime, use.Functions || d.UserState
			// After a window assignment, other operators close the windows.
			timed := d.EventTime || d.UserState || len(op.State) > 0 && FactsOf(op).Timing != nil
			use.ParallelPaths = use.ParallelPaths || timed && g.HasParallelPaths(g.Stages[stage].ID, i)
		}
	}
	return source.NewTracker(g, region, peers, use)
}
