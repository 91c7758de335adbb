package server

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/tools/local"
)

func TestRecordedCallsOfAKeyReplayWithTheSameResult(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	const module = "../../sdk/c/bench/count_sum.wasm"
	wasm, err := os.ReadFile(module)
	must(err)
	_, err = weirv1connect.NewModuleServiceClient(http.DefaultClient, s.URL()).PushModule(ctx, connect.NewRequest(&weirv1.PushModuleRequest{Name: "count_sum", Wasm: wasm}))
	must(err)
	for _, name := range []string{"in", "out"} {
		_, err := topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 2}))
		must(err)
	}
	_, err = weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: `
pipeline: sums
module: count_sum
parallelism: 2
sources:
  in: {topic: in, format: json, columns: "key:int64,value:int64,pad:utf8"}
operators:
  sums: {function: count_sum, input: in}
sinks:
  out: {topic: out, input: sums, format: json, key: key}
`}))
	must(err)
	stream, err := weirv1connect.NewStateServiceClient(http.DefaultClient, s.URL()).RecordCalls(ctx, connect.NewRequest(&weirv1.RecordCallsRequest{Pipeline: "sums", Operator: "sums", Key: "7"}))
	must(err)
	defer stream.Close()
	if !stream.Receive() || len(stream.Msg().GetCalls()) != 0 {
		t.Fatalf("it does not begin: %v %v", stream.Msg(), stream.Err())
	}
	publish := func(key, value string) {
		_, err := topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "in", Records: []*weirv1.Record{{Value: []byte(`{"key":` + key + `,"value":` + value + `,"pad":"x"}`)}}}))
		must(err)
	}
	var lines []string
	for i, value := range []string{"10", "20"} {
		publish("8", "1") // another key, which is recorded only if it is part of the same call
		publish("7", value)
		for len(lines) == i {
			if !stream.Receive() {
				t.Fatal(stream.Err())
			}
			for _, c := range stream.Msg().GetCalls() {
				line, err := protojson.Marshal(&weirv1.RecordCallsResponse{Function: stream.Msg().GetFunction(), Config: stream.Msg().GetConfig(), Calls: []*weirv1.RecordedCall{c}})
				must(err)
				lines = append(lines, string(line))
			}
		}
	}
	file := filepath.Join(t.TempDir(), "calls")
	must(os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	var again []local.Replayed
	must(local.Replay(ctx, file, module, func(r local.Replayed) { again = append(again, r) }))
	if len(again) != 2 || again[0].Differs+again[1].Differs != "" || again[0].Causes == 0 {
		t.Errorf("made again: %+v", again)
	}

	// The recording contains what the function received, so a replay with an edited response differs.
	var line map[string]any
	must(json.Unmarshal([]byte(lines[0]), &line))
	line["calls"].([]any)[0].(map[string]any)["answer"] = line["calls"].([]any)[0].(map[string]any)["call"]
	changed, err := json.Marshal(line)
	must(err)
	must(os.WriteFile(file, changed, 0o600))
	again = nil
	must(local.Replay(ctx, file, module, func(r local.Replayed) { again = append(again, r) }))
	if len(again) != 1 || again[0].Differs == "" {
		t.Errorf("a changed answer: %+v", again)
	}
}
