package deploy

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// inputsInPlace rejects a function whose inputs were reordered while the file still connects the same rows by position. Those
// rows would reach other handlers.
func (p *plan) inputsInPlace(operator string, was, now *manifest.Function) error {
	at := slices.IndexFunc(p.File.Operators, func(o pipelinespec.Operator) bool { return o.Name.Value == operator })
	if at < 0 || len(p.File.Operators[at].Inputs) < 2 || p.File.Operators[at].Inputs[0].Name.Value != "" {
		return nil // the file connects the inputs by name
	}
	before, after := feeds(p.oldGraph, operator), feeds(p.Graph, operator)
	for i := range min(len(before), len(after), len(was.Inputs), len(now.Inputs)) {
		named := func(in manifest.Input) bool { return in.Name == now.Inputs[i].Name }
		if was.Inputs[i].Name == now.Inputs[i].Name || before[i] != after[i] || !slices.ContainsFunc(was.Inputs, named) {
			continue
		}
		in := &p.File.Operators[at].Inputs[i]
		return misplaced(p.File, in.From.Pos, fmt.Sprintf("connect the inputs by name: inputs: {%s: %s, …}", was.Inputs[i].Name, in.From.Value),
			"%s was connected to input %s of function %s, and would now be connected to %s because the order of the inputs changed", in.From.Value, was.Inputs[i].Name, now.Name, now.Inputs[i].Name)
	}
	return nil
}

// feeds returns the upstream output of each of an operator's inputs, by position.
func feeds(g *jobgraph.Graph, operator string) []string {
	stage, o, ok := g.Operator(operator)
	if !ok {
		return nil
	}
	out := make([]string, len(o.Upstream))
	for i, port := range o.Upstream {
		if port.Operator >= 0 {
			out[i] = fmt.Sprint(g.Stages[stage].Operators[port.Operator].ID, " ", port.Output)
			continue
		}
		for _, e := range g.Edges {
			if e.To == stage && e.Input == port.Output {
				out[i] += fmt.Sprint(g.Stages[e.From].Operators[e.Operator].ID, " ", e.Output, " ")
			}
		}
	}
	return out
}
