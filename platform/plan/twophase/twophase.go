// Package twophase splits the streaming aggregations of a job graph into a local phase before the shuffle and a global
// phase after it, so that a hot key is not limited to one core.
//
// The split depends on the parallelism and does not change any state. It is therefore the last step of planning, and
// code that compares the meaning of two graphs undoes it first.
package twophase

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Split returns a graph in which each eligible aggregation with parallel input has a local phase. The local phases are
// the last operators of their stages.
func Split(g *jobgraph.Graph) *jobgraph.Graph {
	if !g.SQL { // the aggregations of a pipeline file emit a result per row
		return g
	}
	out := clone(g)
	for i := range out.Edges {
		e := &out.Edges[i]
		from, global := &out.Stages[e.From], &out.Stages[e.To].Operators[0]
		if from.Parallelism == 1 || global.Kind != groupagg.Kind || e.Partitioning != jobgraph.Hash {
			continue
		}
		local, ok := localPhase(global)
		if !ok {
			continue
		}
		local.Upstream = []jobgraph.Port{{Operator: e.Operator, Output: e.Output}}
		e.Operator, e.Output, e.Schema = len(from.Operators), 0, local.Outputs[0]
		setInput(global, local.Outputs[0], local.Inputs[0])
		from.Operators = append(from.Operators, local)
	}
	if out.Validate() != nil { // the local phases exceed a limit of job graphs
		return g
	}
	return out
}

// localPhase returns the local phase of an aggregation, if it can have one. A window has none, because it counts
// its late rows.
func localPhase(global *jobgraph.Operator) (jobgraph.Operator, bool) {
	c := physical.As[groupagg.Config](global)
	if c == nil || c.Changes || c.Closes != "" || c.Partial != "" || !hashagg.Mergeable(c.Calls) {
		return jobgraph.Operator{}, false
	}
	in, err := schema.Parse(global.Inputs[0])
	if err != nil {
		return jobgraph.Operator{}, false
	}
	out, err := hashagg.LocalOutput(in)
	if err != nil {
		return jobgraph.Operator{}, false
	}
	config, err := json.Marshal(hashagg.PartialConfig{Keys: global.Key[0], Calls: c.Calls, Hidden: c.Hidden})
	return jobgraph.Operator{
		ID: "local." + global.ID, Kind: hashagg.LocalKind, Config: config, Inputs: global.Inputs, Outputs: []string{out.String()},
		Label: "local " + global.Label, Line: global.Line,
	}, err == nil
}

// Merge is the inverse of Split.
func Merge(g *jobgraph.Graph) *jobgraph.Graph {
	out := g
	for i, e := range g.Edges {
		local := &g.Stages[e.From].Operators[e.Operator]
		if local.Kind != hashagg.LocalKind {
			continue
		}
		if out == g {
			out = clone(g)
		}
		merged := &out.Edges[i]
		merged.Operator, merged.Output, merged.Schema = local.Upstream[0].Operator, local.Upstream[0].Output, local.Inputs[0]
		setInput(&out.Stages[e.To].Operators[0], local.Inputs[0], "")
		from := &out.Stages[e.From]
		from.Operators = from.Operators[:min(e.Operator, len(from.Operators))]
	}
	return out
}

// setInput sets the input schema of an aggregation and, if the input contains accumulators, that of its arguments.
func setInput(global *jobgraph.Operator, input, arguments string) {
	c := physical.As[groupagg.Config](global) // localPhase has loaded it before
	c.Partial = arguments
	global.Config, _ = json.Marshal(c)
	global.Inputs = []string{input}
}

func clone(g *jobgraph.Graph) *jobgraph.Graph {
	out := *g
	out.Stages, out.Edges = slices.Clone(g.Stages), slices.Clone(g.Edges)
	for i := range out.Stages {
		out.Stages[i].Operators = slices.Clone(out.Stages[i].Operators)
	}
	return &out
}
