package source

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// TimeUse describes how the operators of a region depend on event time.
type TimeUse struct {
	// Native is set if the output of a native operator depends on the watermark.
	Native bool
	// Functions is set if the region has user functions, which may set event-time timers.
	Functions bool
	// Chained is set if one of these operators receives the output of another one.
	Chained bool
	// ParallelPaths is set if the output of a source task can reach one of these operators by several paths.
	ParallelPaths bool
}

// NewTracker returns the watermark tracker for a region whose tasks also run on the given number
// of other workers.
//
// It tracks the sources that have event time. A source without an event time column uses the
// timestamps of its records, and is tracked only if a native operator depends on them. Untracked
// sources become idle after DefaultIdle, so they neither block others nor keep a pipeline awake.
func NewTracker(g *jobgraph.Graph, region jobgraph.Region, peers int, use TimeUse) *operator.WatermarkTracker {
	configs := map[string]Config{}
	var column, sql bool
	for _, stage := range region.Stages {
		for i := range g.Stages[stage].Operators {
			op := &g.Stages[stage].Operators[i]
			var c Config
			if op.Kind != Kind || json.Unmarshal(op.Config, &c) != nil { // Open reports an invalid configuration
				continue
			}
			configs[op.ID] = c
			column, sql = column || c.EventTime != "", sql || c.Declared != nil
		}
	}
	t := &operator.WatermarkTracker{
		Sources: map[string]*operator.SourceTracker{}, Peers: peers,
		TimeOperators: use.Native || use.Functions && (column || sql), ChainedTimeOperators: use.Chained, ParallelPaths: use.ParallelPaths,
	}
	for id, c := range configs {
		if c.EventTime != "" || c.Declared.fromRows() || use.Native && !sql {
			t.Sources[id] = operator.NewSourceTracker()
		}
	}
	return t
}

// fromRows reports whether the watermark is computed from the rows. That excludes processing
// time, and batch mode, in which the watermark is NULL.
func (d *Declared) fromRows() bool {
	return d != nil && !d.clocked() && d.Time.Op != expr.OpConstant
}
