package registry

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"slices"
)

// NewWatermarkTracker returns the watermark tracker for a region whose tasks also run on the given number of other workers.
func NewWatermarkTracker(g *jobgraph.Graph, region jobgraph.Region, peers int) *operator.WatermarkTracker {
	var use source.TimeUse
	var timedOperators []string
	for _, stage := range region.Stages {
		for i := range g.Stages[stage].Operators {
			op := &g.Stages[stage].Operators[i]
			d := Of(op.Kind)
			use.Native, use.Functions = use.Native || d.EventTime, use.Functions || d.UserState
			// After a window assignment, other operators close the windows.
			timed := d.EventTime || d.UserState || len(op.State) > 0 && FactsOf(op).Timing != nil
			use.ParallelPaths = use.ParallelPaths || timed && g.HasParallelPaths(g.Stages[stage].ID, i)
			if timed {
				timedOperators = append(timedOperators, op.ID)
			}
		}
	}
	use.Chained = len(timedOperators) > 1 && feedsAnother(g, timedOperators)
	return source.NewTracker(g, region, peers, use)
}

// feedsAnother reports whether the output of one of some operators reaches another one.
func feedsAnother(g *jobgraph.Graph, ids []string) bool {
	type position struct {
		stage    jobgraph.StageID
		operator int
	}
	downstream := map[position]bool{} // it is one of them, or follows one
	for changed := true; changed; {
		changed = false
		for _, stage := range g.Stages {
			fed := slices.ContainsFunc(g.Edges, func(e jobgraph.Edge) bool { return e.To == stage.ID && downstream[position{e.From, e.Operator}] })
			for i, op := range stage.Operators {
				follows := slices.ContainsFunc(op.Upstream, func(up jobgraph.Port) bool {
					return up.Operator < 0 && fed || downstream[position{stage.ID, up.Operator}]
				})
				switch at, listed := (position{stage.ID, i}), slices.Contains(ids, op.ID); {
				case listed && follows:
					return true
				case (listed || follows) && !downstream[at]:
					downstream[at], changed = true, true
				}
			}
		}
	}
	return false
}
