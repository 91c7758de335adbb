package e2e

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
)

const registrySQL = `SET 'execution.checkpointing.interval' = '200 ms';
CREATE TABLE clicks (city STRING, n INT)
WITH ('connector' = 'kafka', 'properties.bootstrap.servers' = '%[1]s', 'topic' = '%[2]s', 'scan.startup.mode' = 'earliest-offset',
      'value.format' = 'avro-confluent', 'value.avro-confluent.url' = '%[4]s');
CREATE TABLE doubled (city STRING NOT NULL, twice INT NOT NULL)
WITH ('connector' = 'kafka', 'properties.bootstrap.servers' = '%[1]s', 'topic' = '%[3]s', 'format' = 'avro-confluent', 'avro-confluent.url' = '%[4]s');
INSERT INTO doubled SELECT city, n * 2 FROM clicks WHERE n IS NOT NULL AND city IS NOT NULL;
`

// One topic contains records of two versions of a schema. The output references the schema that Flink would have
// registered.
func TestSchemaRegistryRecordsPassThroughKafka(t *testing.T) {
	broker, registry := kafkatest.Shared(t), registrytest.Start(t)
	from, to := broker.Topic(t, 1), broker.Topic(t, 1)
	old := registry.Add(from+"-value", registrytest.Schema{Text: `{"type":"record","name":"Click","fields":[{"name":"n","type":"int"},{"name":"city","type":"string"}]}`})
	young := registry.Add(from+"-value", registrytest.Schema{Text: `{"type":"record","name":"Click","fields":[{"name":"city","type":"string"},{"name":"user","type":"long"},{"name":"n","type":["null","int"]}]}`})
	framed := func(id int, record string) *kgo.Record {
		b, err := hex.DecodeString(record)
		if err != nil {
			t.Fatal(err)
		}
		return &kgo.Record{Topic: from, Value: append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), b...)}
	}
	records := []*kgo.Record{
		framed(old, "02"+"0261"), framed(young, "0262"+"c801"+"0204"), framed(young, "0263"+"c801"+"00"), framed(old, "06"+"0264"),
		framed(9999, "06"), // an unknown schema makes it a dead letter
		framed(old, "08"+"0265"),
	}
	if err := broker.Client(t).ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	registry.GoAway(15) // longer than the timeout of one attempt, which must lose nothing
	w := alone(t)
	file := filepath.Join(t.TempDir(), "doubled.sql")
	if err := os.WriteFile(file, fmt.Appendf(nil, registrySQL, broker.Address, from, to, registry.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := w.setup.Weir(t.Context(), nil, "pipeline", "apply", file); err != nil {
		t.Fatal(err)
	}
	reader := broker.Client(t, kgo.ConsumeTopics(to), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var got []string
	for len(got) < 4 && ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, hex.EncodeToString(r.Value)) })
	}
	id := registry.Add(to+"-value", registrytest.Schema{Text: `{"type":"record","name":"record","namespace":"org.apache.flink.avro.generated","fields":[{"name":"city","type":"string"},{"name":"twice","type":"int"}]}`})
	for i, record := range []string{"0261" + "04", "0262" + "08", "0264" + "0c", "0265" + "10"} {
		if want := fmt.Sprintf("00%08x%s", id, record); i >= len(got) || got[i] != want {
			t.Fatalf("have %v, want %s as number %d", got, want, i)
		}
	}
}
