package omissions

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Flow describes which results depend on which operators. It ignores the outputs for dead letters.
type Flow struct {
	consumers map[string][]consumer
	isResult  map[string]bool // has an entry for every operator
}

type consumer struct {
	id     string
	output int // of the producer
}

// NewFlow returns the flow of a job graph, whose results are the operators of the given kinds.
func NewFlow(g *jobgraph.Graph, resultKinds ...string) *Flow {
	f := &Flow{consumers: map[string][]consumer{}, isResult: map[string]bool{}}
	letters := deadletter.Schema.String()
	link := func(from *jobgraph.Operator, output int, to string) {
		if output >= len(from.Outputs) || from.Outputs[output] != letters {
			f.consumers[from.ID] = append(f.consumers[from.ID], consumer{to, output})
		}
	}
	incoming := map[jobgraph.StageID][]jobgraph.Edge{}
	for _, e := range g.Edges {
		incoming[e.To] = append(incoming[e.To], e)
	}
	for stage, o := range g.Operators() {
		f.isResult[o.ID] = slices.Contains(resultKinds, o.Kind) && !deadletter.IsSink(o.ID)
		for _, port := range o.Upstream {
			if port.Operator >= 0 {
				link(&stage.Operators[port.Operator], port.Output, o.ID)
				continue
			}
			for _, e := range incoming[stage.ID] {
				if e.Input == port.Output {
					link(&g.Stages[e.From].Operators[e.Operator], e.Output, o.ID)
				}
			}
		}
	}
	return f
}

// Has reports whether the graph contains an operator.
func (f *Flow) Has(operator string) bool {
	_, ok := f.isResult[operator]
	return ok
}

// Results returns the IDs of the results that depend on an operator, including the operator itself.
func (f *Flow) Results(operator string) []string { return f.results(operator, true) }

// MainResults is like Results, but ignores the operator's side outputs, such as that for late rows.
func (f *Flow) MainResults(operator string) []string { return f.results(operator, false) }

func (f *Flow) results(operator string, sideOutputs bool) (out []string) {
	seen := map[string]bool{operator: true}
	for queue := []string{operator}; len(queue) > 0; queue = queue[1:] {
		id := queue[0]
		if f.isResult[id] {
			out = append(out, id)
		}
		for _, c := range f.consumers[id] {
			if !seen[c.id] && (sideOutputs || id != operator || c.output == 0) {
				seen[c.id], queue = true, append(queue, c.id)
			}
		}
	}
	return out
}
