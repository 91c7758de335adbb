package omissions

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Flow describes which results depend on which operators. Its methods take the keys of a Tally.
type Flow struct {
	graph       *audience.Graph
	main        audience.Links // the consumers of each operator's first output
	resultKinds []string
}

// NewFlow returns the flow of a job graph, whose results are the operators of the given kinds.
func NewFlow(g *jobgraph.Graph, resultKinds ...string) *Flow {
	f := &Flow{graph: audience.New(g), main: audience.Links{}, resultKinds: resultKinds}
	for stage, o := range g.Operators() {
		for _, port := range o.Upstream {
			if port.Operator >= 0 && port.Output == 0 {
				from := stage.Operators[port.Operator].ID
				f.main[from] = append(f.main[from], o.ID)
			}
		}
	}
	for _, e := range g.Edges {
		if from := g.Stages[e.From].Operators[e.Operator].ID; e.Output == 0 {
			f.main[from] = append(f.main[from], f.graph.Receivers(e)...)
		}
	}
	return f
}

// Has reports whether the graph contains an operator.
func (f *Flow) Has(key string) bool {
	id, _ := deadletter.SplitOperator(key)
	return f.graph.Operators[id] != nil
}

// Results returns the IDs of the results that depend on an operator or on some of its columns. A result depends on itself.
func (f *Flow) Results(key string) []string {
	if id, columns := deadletter.SplitOperator(key); columns != nil {
		return f.reachable(f.graph.Readers(id, columns)...)
	}
	return f.reachable(key)
}

// MainResults returns the results that depend on an operator's first output, and not only on a side output for late rows.
func (f *Flow) MainResults(key string) []string { return f.reachable(f.main[key]...) }

func (f *Flow) reachable(from ...string) (out []string) {
	for id := range f.graph.Consumers.Closure(from...) {
		if o := f.graph.Operators[id]; o != nil && slices.Contains(f.resultKinds, o.Kind) && !deadletter.IsSink(id) {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}
