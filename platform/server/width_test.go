package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/scheduler"
)

// The topic is filled before the pipeline starts. The same file is applied again after each change of the parallelism.
func TestAPipelineScalesUpWhileItLagsAndDownAfterward(t *testing.T) {
	// Not parallel, because autoscaling measures how busy the tasks are.
	const rows, keys, bulk = 50_000, 50, 5000
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	const ms = 1000
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Slots: 4, patience: scheduler.ScaleDelays{Window: 150 * ms, Press: 150 * ms, Calm: 2000 * ms, CatchUp: 200 * ms}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	pipelines := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	for _, name := range []string{"orders", "marked"} {
		if _, err := topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 4})); err != nil {
			t.Fatal(err)
		}
	}
	text := strings.Repeat("river ", 50)
	for from := 0; from < rows; from += bulk {
		var records []*weirv1.Record
		for i := from; i < from+bulk; i++ {
			records = append(records, &weirv1.Record{Key: fmt.Append(nil, i%keys), Value: fmt.Appendf(nil, `{"k":%d,"n":%d,"text":%q}`, i%keys, i/keys, text)})
		}
		if _, err := topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "orders", Records: records})); err != nil {
			t.Fatal(err)
		}
	}
	// Each row takes some CPU time, so that a single task needs a while.
	work := "text"
	for range 6 {
		work = "REGEXP_REPLACE(" + work + ", '[a-z]+ ', 'river ')"
	}
	file := fmt.Sprintf(`SET 'pipeline.name' = 'mark';
SET 'parallelism.default' = '1..4';
SET 'execution.checkpointing.interval' = '200 ms';
CREATE TABLE orders (k BIGINT, n BIGINT, text STRING) WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE marked (k BIGINT, n BIGINT, size BIGINT) WITH ('connector' = 'topic', 'topic' = 'marked', 'format' = 'json', 'key' = 'k');
INSERT INTO marked SELECT k, n, CHAR_LENGTH(%s) FROM orders;`, work)
	first, err := pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file}))
	if err != nil {
		t.Fatal(err)
	}
	if p := first.Msg.Pipeline; p.Parallelism != 1 || p.GetAutoscaling().GetMax() != 4 {
		t.Fatalf("it begins as %v", p)
	}
	until := func(what string, is func(*weirv1.Pipeline) bool) *weirv1.Pipeline {
		t.Helper()
		for {
			r, err := pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "mark"}))
			if err != nil {
				t.Fatalf("not %s: %v", what, err)
			}
			if p := r.Msg.Status.Pipeline; is(p) {
				return p
			} else if p.State == "failed" {
				t.Fatal(p.Error)
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
	again := func() {
		t.Helper()
		r, err := pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file}))
		if err != nil || !r.Msg.Unchanged || r.Msg.Pipeline.Revision != 1 {
			t.Fatalf("the same file again: %v, %v", r, err)
		}
	}
	wide := until("wider", func(p *weirv1.Pipeline) bool { return p.RunningParallelism > 1 })
	if why := wide.Autoscaling.Cause; !strings.HasPrefix(why, "orders has a lag of ") || !strings.Contains(why, "% busy") || wide.Revision != 1 {
		t.Errorf("revision %d, %d tasks, since %s: %s", wide.Revision, wide.RunningParallelism, wide.Autoscaling.Since.AsTime(), why)
	}
	again()

	stream, err := topics.Read(ctx, connect.NewRequest(&weirv1.ReadRequest{Topic: "marked", From: &weirv1.ReadRequest_Start{Start: true}, Limit: rows}))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	var next [keys]int
	seen := 0
	for stream.Receive() {
		for _, r := range stream.Msg().Records {
			var row struct{ K, N, Size int }
			if err := json.Unmarshal(r.Value, &row); err != nil {
				t.Fatalf("%s: %v", r.Value, err)
			}
			if row.N != next[row.K] || row.Size != len(text) {
				t.Fatalf("key %d: row %d of size %d where %d is next", row.K, row.N, row.Size, next[row.K])
			}
			next[row.K]++
			seen++
		}
	}
	if err := stream.Err(); err != nil || seen != rows {
		t.Fatalf("%d rows: %v", seen, err)
	}
	until("narrow again", func(p *weirv1.Pipeline) bool { return p.Parallelism == 1 && p.State == "running" })
	again()
}
