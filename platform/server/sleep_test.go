package server

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/twmb/franz-go/pkg/kgo"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
)

// A new file or Kafka record is detected while the pipeline sleeps.
func TestExternalInputWakesAPipeline(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Slots: 1})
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

	folder := t.TempDir()
	broker := kafkatest.Shared(t)
	records, from := broker.Client(t), broker.Topic(t, 2)
	for _, c := range []struct {
		name, source, wakes string
		put                 func(n int) error
	}{
		{"folder", fmt.Sprintf(`{connector: file, columns: "n:int64", options: {path: %s, format: json, watch: 50ms, min_file_age: 1ms}, event_time: {idle: 100ms}}`, folder), "file " + folder, func(n int) error {
			return os.WriteFile(filepath.Join(folder, fmt.Sprintf("%d.jsonl", n)), fmt.Appendf(nil, `{"n":%d}`+"\n", n), 0o600)
		}},
		{"kafka", fmt.Sprintf(`{connector: kafka, columns: "n:int64", options: {brokers: "%s", topic: %s}, event_time: {idle: 100ms}}`, broker.Address, from), "kafka", func(n int) error {
			return records.ProduceSync(ctx, &kgo.Record{Topic: from, Partition: int32(n % 2), Value: fmt.Appendf(nil, `{"n":%d}`, n)}).FirstErr()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: c.name, Partitions: 1})); err != nil {
				t.Fatal(err)
			}
			file := fmt.Sprintf("pipeline: %[1]s\nsleep: {after: 1s}\ncheckpoint: {interval: 200ms}\nsources:\n  in: %[2]s\nsinks:\n  out: {topic: %[1]s, input: in, format: json}\n", c.name, c.source)
			if _, err := pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file})); err != nil {
				t.Fatal(err)
			}
			for n := range 3 {
				if err := c.put(n); err != nil {
					t.Fatal(err)
				}
				for { // until the row has arrived and the pipeline sleeps again
					r, err := pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: c.name}))
					if err != nil {
						t.Fatal(err)
					}
					written, err := topics.GetTopic(ctx, connect.NewRequest(&weirv1.GetTopicRequest{Name: c.name}))
					if err != nil {
						t.Fatal(err)
					}
					p := r.Msg.Status.Pipeline
					if rows := written.Msg.Messages; p.AsleepSince != nil && rows == uint64(n+1) {
						if p.State != "running" || p.Restarts != 0 || len(p.WakesOn) != 1 || p.WakesOn[0] != c.wakes {
							t.Errorf("asleep it is %v", p)
						}
						break
					} else if rows > uint64(n+1) || p.State == "failed" {
						t.Fatalf("%d rows of %d, %v", rows, n+1, p)
					}
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
}
