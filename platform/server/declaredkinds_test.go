package server

import (
	"maps"
	"net/http"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

type reportedOperator interface {
	GetOperator() string
	GetKind() string
}

func kindsByOperator[T reportedOperator](operators []T) map[string]string {
	kinds := map[string]string{}
	for _, o := range operators {
		kinds[o.GetOperator()] = o.GetKind()
	}
	return kinds
}

// The expected kinds are those of release 9edf33cb, which runs a project with an expression as calc.
func TestAPIsReportTheReleasedKindsOfAPipelineFile(t *testing.T) {
	t.Parallel()
	const file = `pipeline: kinds
sources: {in: {topic: in, format: json, columns: "k:utf8,v:int32"}}
operators:
  p: {kind: project, input: in, config: {where: [{column: v, op: ">", value: 0}]}}
  c: {kind: project, input: p, config: {where: "v * 2 > 1"}}
  a: {kind: aggregate, input: c, key: [k], config: {aggregates: [{fn: sum, column: v, as: total}]}}
  j: {kind: join, inputs: [in, a], key: [k]}
sinks: {out: {topic: out, input: j, format: json}}
`
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"})
	must(err)
	defer s.Close()
	pipelines := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	savepoints := weirv1connect.NewSavepointServiceClient(http.DefaultClient, s.URL())
	for _, name := range []string{"in", "out"} {
		_, err := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()).CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 1}))
		must(err)
	}
	applied, err := pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file}))
	must(err)
	reports := map[string]map[string]string{"apply": kindsByOperator(applied.Msg.GetGraph())}
	for deadline := time.Now().Add(time.Minute); len(reports["status"]) < len(reports["apply"]) && time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		got, err := pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "kinds"}))
		must(err)
		reports["status"], reports["stored graph"] = kindsByOperator(got.Msg.GetStatus().GetOperators()), kindsByOperator(got.Msg.GetGraph())
	}
	created, err := savepoints.CreateSavepoint(ctx, connect.NewRequest(&weirv1.CreateSavepointRequest{Pipeline: "kinds"}))
	must(err)
	saved, err := savepoints.GetSavepoint(ctx, connect.NewRequest(&weirv1.GetSavepointRequest{Id: created.Msg.GetSavepoint().GetId()}))
	must(err)
	reports["savepoint"] = kindsByOperator(saved.Msg.GetOperators())

	want := map[string]string{"p": "project", "c": "calc", "a": "aggregate", "j": "join"}
	for name, got := range reports {
		if maps.DeleteFunc(got, func(id, _ string) bool { return want[id] == "" }); !maps.Equal(got, want) {
			t.Errorf("%s: got the kinds %v, want %v", name, got, want)
		}
	}
}
