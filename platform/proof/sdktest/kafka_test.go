package sdktest

import (
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/plan/statefunfile"
	weir "github.com/weirstream/weir/platform/server"
)

// The configuration of an application that runs on Flink.
const module = `kind: io.statefun.endpoints.v2/http
spec:
  functions: com.example/*
  urlPathTemplate: http://%s/statefun
---
kind: io.statefun.kafka.v1/ingress
spec:
  id: com.example/names
  address: %[2]s
  consumerGroupId: greeter
  startupPosition:
    type: earliest
  topics:
    - topic: %[3]s
      valueType: io.statefun.types/string
      targets:
        - com.example/greeter
---
kind: io.statefun.kafka.v1/egress
spec:
  id: com.example/out
  address: %[2]s
  deliverySemantic:
    type: exactly-once
    transactionTimeoutMillis: 100000
`

// An application's module.yaml and its server run unchanged. A StateFun SDK function is called for each record of a Kafka
// topic, and writes records to the topic that it names.
func TestAnApplicationReadsAndWritesKafkaAsOnFlink(t *testing.T) {
	broker, address := kafkatest.Shared(t), goServer(t)
	in, c := broker.Topic(t, 2), broker.Client(t)
	converted, problems := statefunfile.Convert(fmt.Appendf(nil, module, address, broker.Address, in), "greeter")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s, err := weir.Start(t.Context(), weir.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", NATSListen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	pipelines := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	if _, err := pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: converted.Text})); err != nil {
		t.Fatal(err)
	}

	// "record" writes two records to the topic greets: one in the Kafka egress format and one in the Kinesis format.
	const greets, people = "greets", 20
	before, err := kadm.NewClient(c).ListEndOffsets(t.Context(), greets) // the broker creates the topic when the first record arrives
	if err != nil {
		t.Fatal(err)
	}
	first := int64(0)
	if o, ok := before.Lookup(greets, 0); ok && o.Err == nil {
		first = o.Offset
	}
	var names []*kgo.Record
	for i := range people {
		names = append(names, &kgo.Record{Topic: in, Partition: int32(i % 2), Key: fmt.Append(nil, "id", i), Value: []byte(text("record"))})
	}
	if err := c.ProduceSync(t.Context(), names...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	reader := broker.Client(t, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{greets: {0: kgo.NewOffset().At(first)}}))
	got := 0
	for got < 2*people {
		reader.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) {
			if got++; string(r.Key) != "k" || string(r.Value) != "v" || len(r.Headers) > 0 {
				t.Errorf("%q: %q %v", r.Key, r.Value, r.Headers)
			}
		})
	}
	if got > 2*people {
		t.Errorf("%d records, want %d", got, 2*people)
	}
	// Tools can see the offsets of the consumer group.
	for admin := kadm.NewClient(c); ; time.Sleep(50 * time.Millisecond) {
		offsets, err := admin.FetchOffsets(t.Context(), "greeter")
		if err != nil {
			t.Fatal(err)
		}
		a, _ := offsets.Lookup(in, 0)
		b, _ := offsets.Lookup(in, 1)
		if a.At+b.At == people {
			return
		}
	}
}
