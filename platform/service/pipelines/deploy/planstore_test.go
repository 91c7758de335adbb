package deploy

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAnUnchangedScriptKeepsItsStoredPlan(t *testing.T) {
	s := &Service{Service: pipelines.New(pipelines.Options{Blobs: memblob.New(memblob.Options{})})}
	text, graph := []byte("INSERT INTO counts …"), []byte("a graph")
	named := func(operator string) *pipelinespec.Pipeline {
		return &pipelinespec.Pipeline{Namespace: pipelinespec.Text{Value: "n"}, Operators: []pipelinespec.Operator{{Name: pipelinespec.Text{Value: operator}}}}
	}
	p, final := &plan{definition: &definition{text: text, spec: jobgraph.DigestOf(text)}}, storedGraph{encoded: graph, digest: jobgraph.DigestOf(graph)}
	now := named("as a later build names it")
	operator := func(text []byte) string {
		return s.kept(t.Context(), now, text, final.digest, p.spec).Operators[0].Name.Value
	}
	if got := operator(text); got != "as a later build names it" {
		t.Errorf("with no plan kept it is %q", got)
	}
	p.Plan = &planner.Plan{File: named("as it was")}
	if err := s.storePlan(t.Context(), p, final, nil); err != nil {
		t.Fatal(err)
	}
	if got := operator(text); got != "as it was" {
		t.Errorf("the same text has %q", got)
	}
	if got := operator([]byte("INSERT INTO counts … WHERE …")); got != "as a later build names it" {
		t.Errorf("another text has %q", got)
	}
}
