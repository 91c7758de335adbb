package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/engine/operator/function/udf/udftest"
	"github.com/weirstream/weir/wasmhost"
)

var buildWorkflowModules = sync.OnceValues(func() (map[string][]byte, error) {
	ctx := context.Background()
	host, err := wasmhost.NewHost(ctx, wasmhost.Options{CacheDir: udftest.CacheDir()})
	if err != nil {
		return nil, err
	}
	defer host.Close(ctx)
	wasm := map[string][]byte{}
	for _, version := range []string{"1", "2"} {
		if wasm[version], err = udftest.Build("../engine/operator/function/udf/testdata/guest", version); err != nil {
			return nil, err
		}
		if _, err := host.Compile(ctx, wasm[version]); err != nil {
			return nil, err
		}
	}
	return wasm, nil
})

// workflowModules returns two versions of the workflow test/script, whose messages are lists of commands. Their machine
// code is in udftest.CacheDir.
func workflowModules(t *testing.T) map[string][]byte {
	t.Helper()
	wasm, err := buildWorkflowModules()
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

func TestWorkflowsSleepAndSurviveADeployment(t *testing.T) {
	t.Parallel()
	wasm := workflowModules(t) // before the timeout starts
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	var requests atomic.Int32
	api := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer api.Close()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", wasmCacheDir: udftest.CacheDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	functions := weirv1connect.NewFunctionServiceClient(http.DefaultClient, s.URL())
	pipelines := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	push := func(version string) {
		must(weirv1connect.NewModuleServiceClient(http.DefaultClient, s.URL()).PushModule(ctx, connect.NewRequest(&weirv1.PushModuleRequest{Name: "script", Wasm: wasm[version]})))
	}
	apply := func(allowDropped bool) (any, error) {
		file := fmt.Sprintf("pipeline: flows\nmodule: script\nsleep: {after: 1s}\nendpoints: {api: {url: %q}}\nfunctions: {call_timeout: 1m, egress: [{id: test/reports, topic: reports}]}\n", api.URL)
		return pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file, AllowDroppedState: allowDropped}))
	}
	send := func(id, typename, text string) {
		must(functions.Send(ctx, connect.NewRequest(&weirv1.SendRequest{Messages: []*weirv1.FunctionMessage{{Type: "test/script", Id: id, Typename: typename, Value: []byte(text)}}})))
	}
	// awaiting waits until an address awaits a step. An empty step means that it has no suspended handler.
	awaiting := func(id, step string) *weirv1.SuspendedWorkflow {
		t.Helper()
		for start := time.Now(); ; pause(start) {
			r, err := functions.ListWorkflows(ctx, connect.NewRequest(&weirv1.ListWorkflowsRequest{Type: "test/script", Id: id}))
			if connect.CodeOf(err) == connect.CodeAborted {
				continue
			}
			must(r, err)
			if found := append(r.Msg.GetWorkflows(), nil)[0]; found.GetAwaiting() == step {
				return found
			}
		}
	}
	must(weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()).CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "reports"})))
	push("1")
	must(apply(false))
	send("a", "io.weir/text", "bank charge;post;signal 72h;sleep 3s;count;sleep 1h;sleep 2h")
	first := awaiting("a", "signal test/signal")
	if first.GetTypename() != "io.weir/text" || first.GetUntil().AsTime().Sub(first.GetStarted().AsTime()) < 72*time.Hour {
		t.Errorf("%v", first)
	}
	send("c", "io.weir/text", "bank charge;bug")
	awaiting("c", "a retry")
	for start, asleep := time.Now(), false; !asleep; pause(start) {
		r, err := pipelines.ListPipelines(ctx, connect.NewRequest(&weirv1.ListPipelinesRequest{}))
		must(r, err)
		asleep = r.Msg.GetPipelines()[0].GetAsleepSince() != nil
	}

	push("2")
	if _, err := apply(false); err == nil || !strings.Contains(err.Error(), "test/retired") {
		t.Fatalf("removing a signal: %v", err)
	}
	must(apply(true))
	send("b", "io.weir/text", "signal")
	send("a", "test/signal", "go")
	if a, b := awaiting("a", "sleep for 1h0m0s"), awaiting("b", "signal test/signal"); a.GetModuleDigest() != first.GetModuleDigest() || b.GetModuleDigest() == a.GetModuleDigest() {
		t.Errorf("%v and %v", a, b)
	}
	_, err = weirv1connect.NewModuleServiceClient(http.DefaultClient, s.URL()).DeleteModule(ctx, connect.NewRequest(&weirv1.DeleteModuleRequest{Name: "script@" + first.GetModuleDigest()}))
	if err == nil || !strings.Contains(err.Error(), "is suspended on version") {
		t.Errorf("deleting a version that is in use: %v", err)
	}
	paused, err := functions.ListWorkflows(ctx, connect.NewRequest(&weirv1.ListWorkflowsRequest{Failure: "a bug"}))
	if must(nil, err); len(paused.Msg.GetWorkflows()) != 1 || paused.Msg.GetWorkflows()[0].GetId() != "c" {
		t.Errorf("the paused workflows are %v", paused.Msg)
	}
	must(functions.RetryWorkflow(ctx, connect.NewRequest(&weirv1.RetryWorkflowRequest{Type: "test/script", Id: "c", LatestCode: true})))
	awaiting("c", "")
	must(functions.CancelWorkflow(ctx, connect.NewRequest(&weirv1.CancelWorkflowRequest{Type: "test/script", Id: "a"})))
	awaiting("a", "sleep for 2h0m0s")
	must(functions.CancelWorkflow(ctx, connect.NewRequest(&weirv1.CancelWorkflowRequest{Type: "test/script", Id: "a", Force: true})))
	awaiting("a", "")
	if remaining := awaiting("", "signal test/signal"); remaining.GetId() != "b" || requests.Load() != 1 {
		t.Errorf("%v remains after %d requests", remaining, requests.Load())
	}
	checkWorkflowsByID(ctx, t, s.URL())
}
