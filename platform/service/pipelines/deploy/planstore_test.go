package deploy

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAnUnchangedScriptKeepsItsStoredPlan(t *testing.T) {
	s := &Service{Service: pipelines.New(pipelines.Options{Blobs: memblob.New(memblob.Options{})})}
	text, graph := []byte("INSERT INTO counts …"), []byte("a graph")
	named := func(operator string) *pipelinespec.Pipeline {
		return &pipelinespec.Pipeline{Namespace: pipelinespec.Text{Value: "n"}, Operators: []pipelinespec.Operator{{Name: pipelinespec.Text{Value: operator}}}}
	}
	p, final := &plan{definition: &definition{script: frontend.Parse(nil, text), spec: jobgraph.DigestOf(text)}}, storedGraph{encoded: graph, digest: jobgraph.DigestOf(graph)}
	p.Plan = &planner.Plan{File: named("as it was")}
	if err := s.storePlan(t.Context(), p, final, nil); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{string(text): "as it was", "INSERT INTO counts … WHERE …": "as a later build names it"} {
		submitted := definition{script: frontend.Parse(nil, []byte(text)), submitted: named("as a later build names it")}
		d, err := s.continuing(t.Context(), submitted, &jobgraph.Graph{Version: jobgraph.FormatVersion}, &catalog.Revision{Graph: final.digest, Spec: p.spec})
		if err != nil || d.compiled.Operators[0].Name.Value != want {
			t.Errorf("%s: got %+v, %v; want %q", text, d, err, want)
		}
	}
}
