package kafka

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/format"
)

func TestATombstoneWithoutItsDeleteEventDeletesTheRow(t *testing.T) {
	const withSchema = `{"schema":{"fields":[{"field":"id","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"1"}}]},"payload":{"id":"Dw=="}}`
	for _, c := range []struct{ column, keyFormat, key, want string }{
		{"int32", "", `{"id":2,"__dbz__physicalTableIdentifier":"t"}`, `-{"id":2}`},
		{"date32", "json", `{"id":1}`, `-{"id":"1970-01-02"}`},
		{"decimal(3,1)", "", withSchema, `-{"id":1.5}`},
		{"utf8", "raw", "a", `-{"id":"a"}`},
		{"int32", "avro", "\x04", `-{"id":2}`},
		{"utf8", "", "Struct{id=a}", ""},
		{"int32?", "", `{"tenant":2}`, ""},
		{"int32", framedAvroKey, string(framed(1, "\x04")), ""}, // no registry is configured
	} {
		with := map[string]string{"brokers": "unused:9092", "topic": "t", "format": "debezium-json", "key": "id"}
		if c.keyFormat != "" {
			with["key_format"] = c.keyFormat
		}
		got, rejected := decodeRecords(t, with, schema.MustParse("id:"+c.column), format.Record{Key: []byte(c.key)})
		if strings.Join(got, "") != c.want || (rejected > 0) != (c.want == "") {
			t.Errorf("key %q: got %q and %d dead letters, want %q", c.key, got, rejected, c.want)
		}
	}
}

func TestATombstoneDeletesARowOfAnInferredDebeziumTable(t *testing.T) {
	const id = `{"name":"id","type":"int"}`
	s := registrytest.Start(t)
	s.Add("t-value", registrytest.Schema{Text: avroRecord("Event", `{"name":"after","type":["null",`+avroRecord("Row", id)+`]},{"name":"op","type":"string"}`)})
	key := frameOf(s, "t-key", registrytest.Schema{Text: avroRecord("Key", id)})
	read := inferredReader(t, s, map[string]string{"format": "debezium-avro-confluent", "key.format": framedAvroKey})
	if got := read(key+"\x04", ""); got != `{"id":2}` {
		t.Errorf("got %s", got)
	}
}

func TestAChangelogInACompactedTopic(t *testing.T) {
	name, client := topic(t, 1), tool(t)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	if _, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "cleanup.policy", Value: kadm.StringPtr("compact")}}, name); err != nil {
		t.Fatal(err)
	}
	for s := sourceOf(t, SourceConfig{Topic: name}); !s.isCompacted(ctx) && ctx.Err() == nil; {
		time.Sleep(20 * time.Millisecond)
	}
	if err := client.ProduceSync(ctx,
		&kgo.Record{Topic: name, Key: []byte(`{"id":1}`), Value: []byte(`{"op":"d","before":{"id":1}}`)},
		&kgo.Record{Topic: name, Key: []byte(`{"id":1}`)},
		&kgo.Record{Topic: name, Key: []byte(`other`)},
		&kgo.Record{Topic: name, Key: []byte(`{"id":2}`)},
	).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key      string
		rejected int
		want     []string
	}{
		{"id", 1, []string{`-{"id":1}`, `-{"id":2}`}},
		{"", 0, []string{`-{"id":1}`}},
	} {
		with := map[string]string{"brokers": cluster(t).Brokers[0], "topic": name, "format": "debezium-json"}
		if c.key != "" {
			with["key"] = c.key
		}
		v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(with)))
		if err != nil {
			t.Fatal(err)
		}
		s, err := openSource(ctx, testEnv, v, schema.MustParse("id:int32"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		f := databasetest.Follow(t, s, nil)
		var got []string
		rejected := 0
		for len(got) < len(c.want) {
			got = append(got, f.Changes()...)
			rejected += len(f.Last.Rejected)
		}
		if databasetest.Same(t, got, c.want); rejected != c.rejected {
			t.Errorf("key %q: got %d dead letters, want %d", c.key, rejected, c.rejected)
		}
	}
}

func TestATombstoneDoesNotDeleteTheRowOfARoundedKey(t *testing.T) {
	for exact, deletes := range map[string]int{"true": 0, "false": 1} {
		with := map[string]string{"brokers": "unused:9092", "topic": "t", "format": "debezium-json", "key": "id", "exact_numbers": exact}
		if got, _ := decodeRecords(t, with, schema.MustParse("id:float64"), format.Record{Key: []byte(`{"id":9007199254740993}`)}); len(got) != deletes {
			t.Errorf("exact_numbers = %s: got %q", exact, got)
		}
	}
}

func TestATombstoneAfterOtherRecordKeysDeletesNoRow(t *testing.T) {
	s := registrytest.Start(t)
	frame := frameOf(s, "t-key", registrytest.Schema{Text: `"int"`})
	for keyFormat, keys := range map[string][2]string{"raw": {"1", "2"}, "csv": {"1", "2"}, "avro": {"\x02", "\x04"}, framedAvroKey: {frame + "\x02", frame + "\x04"}} {
		for name, value := range map[string]string{"json": `{"id":1}`, "debezium-json": `{"op":"c","after":{"id":1}}`} {
			for want, key := range keys { // the second one is not the row's
				with := map[string]string{"brokers": "unused:9092", "topic": "t", "format": name, "key": "id", "key_format": keyFormat}
				if keyFormat == framedAvroKey {
					with["key_registry"] = s.URL
				}
				watch := new(format.KeyWatch)
				got, rejected := decodeRecords(t, with, schema.MustParse("id:int32"),
					format.Record{Key: []byte(key), Value: []byte(value), Keys: watch}, format.Record{Key: []byte(key), Keys: watch})
				if rejected != want || len(got) != 2-want {
					t.Errorf("%s key %q, %s value: got %q and %d dead letters, want %d", keyFormat, key, name, got, rejected, want)
				}
			}
		}
	}
}
