package deploy

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A file can connect a function's inputs by position. If only the function reorders them, rows would reach other handlers.
func TestReorderedPositionalInputsAreRejected(t *testing.T) {
	graph := func(first, second string) *jobgraph.Graph {
		return &jobgraph.Graph{Stages: []jobgraph.Stage{
			{ID: 0, Operators: []jobgraph.Operator{{ID: first}}},
			{ID: 1, Operators: []jobgraph.Operator{{ID: second}, {ID: "join", Kind: udf.Kind, Upstream: []jobgraph.Port{{Operator: -1}, {Operator: 0}}}}},
		}, Edges: []jobgraph.Edge{{From: 0, To: 1}}}
	}
	function := func(names ...string) *manifest.Function {
		f := &manifest.Function{Name: "join"}
		for _, name := range names {
			f.Inputs = append(f.Inputs, manifest.Input{Name: name})
		}
		return f
	}
	file := func(names ...string) *pipelinespec.Pipeline {
		o := pipelinespec.Operator{Name: pipelinespec.Text{Value: "join"}}
		for i, from := range []string{"a", "b"} {
			o.Inputs = append(o.Inputs, pipelinespec.Input{From: pipelinespec.Text{Value: from}})
			if names != nil {
				o.Inputs[i].Name.Value = names[i]
			}
		}
		return &pipelinespec.Pipeline{Operators: []pipelinespec.Operator{o}}
	}
	for name, c := range map[string]struct {
		file *pipelinespec.Pipeline
		now  *jobgraph.Graph
		f    *manifest.Function
		want string
	}{
		"nothing changes":             {file(), graph("a", "b"), function("left", "right"), ""},
		"they change places":          {file(), graph("a", "b"), function("right", "left"), "a was connected to input left of function join, and would now be connected to right"},
		"the file changes them, too":  {file(), graph("b", "a"), function("right", "left"), ""},
		"the file says which is what": {file("right", "left"), graph("a", "b"), function("right", "left"), ""},
		"one has another name":        {file(), graph("a", "b"), function("left", "other"), ""},
	} {
		p := &plan{definition: &definition{baseline: baseline{oldGraph: graph("a", "b")}}, Plan: &planner.Plan{File: c.file, Graph: c.now}}
		err := p.inputsInPlace("join", function("left", "right"), c.f)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
