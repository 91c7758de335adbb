package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
)

const kafkaSQL = `SET 'execution.checkpointing.interval' = '200 ms';
CREATE TABLE numbers (n BIGINT)
WITH ('connector' = 'kafka', 'properties.bootstrap.servers' = '%[1]s', 'topic' = '%[2]s', 'scan.startup.mode' = 'earliest-offset', 'format' = 'json');
CREATE TABLE doubled (n BIGINT, twice BIGINT)
WITH ('connector' = 'kafka', 'properties.bootstrap.servers' = '%[1]s', 'topic' = '%[3]s', 'key.fields' = 'n', 'key.format' = 'raw', 'format' = 'json');
INSERT INTO doubled SELECT n, n * 2 FROM numbers;
`

const kafkaPipeline = `pipeline: onwards
parallelism: 2
checkpoint: {interval: 200ms, min_pause: 20ms}
sources:
  in: {connector: kafka, columns: "n:int64,twice:int64", options: {brokers: "%[1]s", topic: %[2]s}}
sinks:
  out: {connector: kafka, input: in, options: {brokers: "%[1]s", topic: %[3]s, key: n, compression: lz4}}
`

// A SQL script copies a Kafka topic to a second one, and a pipeline file copies that to a third, while the server is
// killed at the worst moments.
func TestKafkaToKafkaIsExactlyOnceThroughKills(t *testing.T) {
	broker := kafkatest.Shared(t)
	from, between, to := broker.Topic(t, 3), broker.Topic(t, 4), broker.Topic(t, 2)
	w := alone(t)
	for name, text := range map[string]string{
		"doubles.sql": fmt.Sprintf(kafkaSQL, broker.Address, from, between), "onwards.yaml": fmt.Sprintf(kafkaPipeline, broker.Address, between, to),
	} {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := w.setup.Weir(t.Context(), nil, "pipeline", "apply", file); err != nil {
			t.Fatal(err)
		}
	}
	c, fed := broker.Client(t), 0
	feed := func() {
		t.Helper()
		var records []*kgo.Record
		for range 1000 {
			records = append(records, &kgo.Record{Topic: from, Partition: int32(fed % 3), Value: fmt.Appendf(nil, `{"n":%d}`, fed)})
			fed++
		}
		if err := c.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	feed()
	const patience = 2 * time.Minute
	for _, place := range []string{failpoint.SinkPrepared, failpoint.SinkBeforePublish, failpoint.SinkChunkPublished, failpoint.SinkAckLost, failpoint.SinkPublished, failpoint.PublishedNoticed} {
		w.process.Kill()
		feed()
		p, err := w.setup.Start(t.Context(), failpoint.EnvVar+"="+place+":2:kill")
		if w.process = p; err != nil && p == nil {
			t.Fatal(err)
		}
		feed()
		select {
		case <-p.Ended():
		case <-time.After(patience):
			t.Fatalf("nobody came to %s", place)
		}
		if !p.Killed() {
			t.Fatalf("the server ended by itself at %s", place)
		}
	}
	var err error
	if w.process, err = w.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	feed()
	seen := map[int]int{}
	reader := broker.Client(t, kgo.ConsumeTopics(to), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	take := func(ctx context.Context) {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			var row struct{ N, Twice int }
			if err := json.Unmarshal(r.Value, &row); err != nil || row.Twice != 2*row.N || string(r.Key) != fmt.Sprint(row.N) {
				t.Errorf("record %q: %s, %v", r.Key, r.Value, err)
			}
			seen[row.N]++
		})
	}
	for ctx := within(t, patience); len(seen) < fed; take(ctx) {
		if ctx.Err() != nil {
			t.Fatalf("%d of %d numbers have come", len(seen), fed)
		}
	}
	for _, name := range []string{"doubles", "onwards"} { // nothing is in flight afterwards
		if err := w.client.Stop(t.Context(), name); err != nil {
			t.Fatal(err)
		}
		w.state(t, name, "stopped")
	}
	short, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	for short.Err() == nil {
		take(short)
	}
	for n, times := range seen {
		if times != 1 || n < 0 || n >= fed {
			t.Fatalf("%d is there %d times", n, times)
		}
	}
}
