package planner

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// deadLetterStage is the sink of dead letters. Where parts of a pipeline have
// nothing to do with each other, the first by its names has this one, and each other
// one of its own, which bears the first name of that part behind a dot.
const deadLetterStage = deadletter.SinkID

// mostDeadLetterSinks bounds them: with more parts than this, all share one, which
// makes one region of them.
const mostDeadLetterSinks = 16

// IsDeadLetters tells whether an operator is a sink of dead letters.
func IsDeadLetters(id string) bool { return deadletter.IsSink(id) }

// letterOutput is an output for dead letters.
type letterOutput struct {
	place
	output int
}

// deadLetters adds the sinks that take every operator's dead letters: one for each
// region, so that the failure of one does not restart another.
func (p *placer) deadLetters() error {
	for _, n := range p.nodes {
		if n.letters {
			p.letters = append(p.letters, letterOutput{p.places[n], len(n.Outputs)})
		}
	}
	if len(p.letters) == 0 {
		return nil
	}
	p.plan.DeadLetters = p.file.DeadLetters.Value
	if p.plan.DeadLetters == "" {
		p.plan.DeadLetters = DeadLetterTopic(p.file.Name.Value)
	}
	config, err := json.Marshal(p.deadLetterConfig())
	if err != nil {
		return err
	}
	names, of := firstNames(p.plan.Graph), p.plan.Graph.RegionOf()
	sinks := map[string]place{}
	for _, l := range p.letters {
		name := names[of[l.stage]]
		if len(names) > mostDeadLetterSinks {
			name = slices.Min(names)
		}
		at, made := sinks[name]
		if !made {
			id := deadLetterStage
			if name != slices.Min(names) {
				id += "." + name
			}
			at = p.stage(id, 1, jobgraph.Operator{
				ID: id, Kind: kindSink, Config: config,
				Inputs: []string{deadletter.Schema.String()}, Upstream: []jobgraph.Port{{Operator: -1}},
			})
			sinks[name] = at
		}
		p.plan.Graph.Edges = append(p.plan.Graph.Edges, jobgraph.Edge{
			From: l.stage, Operator: l.operator, Output: l.output, To: at.stage,
			Partitioning: jobgraph.Rebalance, Schema: deadletter.Schema.String(),
		})
	}
	return nil
}

// firstNames gives each region the first of its operators' ids, wherever that
// stands in the file.
func firstNames(g *jobgraph.Graph) []string {
	var names []string
	for _, r := range g.Regions() {
		var ids []string
		for _, s := range r.Stages {
			for i := range g.Stages[s].Operators {
				ids = append(ids, g.Stages[s].Operators[i].ID)
			}
		}
		names = append(names, slices.Min(ids))
	}
	return names
}
