package boundaries

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/jsonschema"
)

func framedJSONCodec(g sample.Generator, tb *table, weirWrites bool) codec {
	rows, header := jsonCodec(g, tb, weirWrites), confluentHeader(schemaID)
	// The JSON codec quotes some decimals, but a string in a Kafka Connect decimal is Base64.
	plain := strings.ReplaceAll(must(jsonschema.SchemaOf(tb.schema())), "org.apache.kafka.connect.data.Decimal", "")
	return codec{
		format:  "json-confluent",
		options: format.Options{SchemaID: schemaID, Schemas: registry{ID: schemaID, Kind: "JSON", Text: plain}},
		encode:  func(row model.Row) []byte { return append([]byte(header), rows.encode(row)...) },
		decode:  func(data []byte) ([]model.Row, error) { return rows.decode(bytes.TrimPrefix(data, []byte(header))) },
	}
}

// encodeFramedJSON checks each row before it encodes it, as a sink does.
func encodeFramedJSON(t *testing.T, g sample.Generator, tb *table) (out outcome) {
	c := framedJSONCodec(g, tb, true)
	e, err := jsonschema.NewEncoder(tb.schema(), c.options)
	if err != nil {
		return outcome{err: err}
	}
	b := sample.Batch(tb.schema(), sample.Changes(batch.Insert, tb.rows))
	defer b.Release()
	for i := range tb.rows {
		if err := e.Check(b.Columns, i); err != nil {
			out.rejected = append(out.rejected, err.Error())
		} else {
			out.rows = append(out.rows, c.decodeAll(t, [][]byte{e.Append(nil, b.Columns, i)})...)
		}
	}
	return out
}

// inferredSubjects copies a record between tables without declared columns, and selects one of its values.
func inferredSubjects(t *testing.T, _ sample.Generator) {
	const (
		avroUnion = `[{"type":"record","name":"A","fields":[{"name":"n","type":"int"}]},
			{"type":"record","name":"B","fields":[{"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"]}}]}]`
		jsonUnion = `{"oneOf":[{"type":"integer"},{"title":"B","type":"object","properties":{"e":{"enum":["X","Y"]}}}]}`
		message   = `syntax = "proto3"; import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto";
			message M { google.protobuf.Duration d = 1; repeated google.protobuf.Value v = 2; }`
		encoded = "\x00\x0a\x02\x08\x03\x12\x02\x20\x01"
	)
	for _, c := range []struct{ kind, schema, optIn, value, expression, want string }{
		{"AVRO", avroUnion, "", "\x02\x02", "B.e", "Y"},
		{"AVRO", `{"type":"record","name":"R","fields":[{"name":"u","type":` + avroUnion + `}]}`, "", "\x02\x02", "u.B.e", "Y"},
		{"AVRO", avroUnion, "", "\x02\x02", "COALESCE(A.n, -1)", "-1"},
		{"JSON", jsonUnion, "", `{"e":"Y"}`, "B.e", "Y"},
		{"JSON", `{"properties":{"u":` + jsonUnion + `}}`, "", `{"u":1}`, "COALESCE(u.B.e, '-')", "-"},
		{"PROTOBUF", message, "", encoded, "d.`seconds`", "3"},
		{"PROTOBUF", message, "true", encoded, "d", "3.000000000"},
	} {
		subjects, broker := registrytest.Start(t), kafkatest.Shared(t)
		value := confluentHeader(subjects.Add("values", registrytest.Schema{Kind: c.kind, Text: strings.ReplaceAll(c.schema, "\n\t\t\t", "")})) + c.value
		key := confluentHeader(subjects.Add("keys", registrytest.Schema{Kind: "JSON", Text: `{"properties":{"k":{"type":"integer"}}}`})) + `{"k":1}`
		source := publishToKafka(t, []record{{Key: []byte(key), Value: []byte(value)}}).with(options{
			"format": strings.ToLower(c.kind) + "-confluent", "registry": subjects.URL, "subject": "values", "infer_well_known_types": c.optIn,
			"key.format": "json-confluent", "key_subject": "keys", "value.fields-include": "EXCEPT_KEY",
		})
		topic, table := broker.Topic(t, 1), source.createTable("t", nil)
		sql := table + fmt.Sprintf("SELECT CAST(%s AS STRING) FROM t", c.expression)
		outcome{rows: query(t, []model.Type{text}, sql)}.expect(t, sql, []model.Row{{c.want}}, 0)
		sql = table + source.with(options{"topic": topic, "delivery": "at-least-once"}).createTable("sink", nil) + "INSERT INTO sink SELECT * FROM t;"
		runScript(t, uniqueName(), sql).expect(t, sql, nil, 0)
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		got := broker.Client(t, kgo.ConsumeTopics(topic)).PollFetches(ctx).Records()
		if cancel(); len(got) != 1 || string(got[0].Key) != key || string(got[0].Value) != value {
			t.Errorf("%s: got %q", sql, mapSlice(got, func(_ int, r *kgo.Record) string { return string(r.Key) + string(r.Value) }))
		}
	}
}

// enumsInFiles checks that an unknown symbol costs a file sink only its row.
func enumsInFiles(t *testing.T, _ sample.Generator) {
	tb := &table{weir: []model.Type{bigint, text}, nullable: true, rows: []model.Row{{int64(0), "Z"}, {int64(1), "Y"}, {int64(2), nil}}}
	for _, partition := range []string{"", "PARTITIONED BY (c0)"} {
		fields := `{"name":"c1","type":["null",{"type":"enum","name":"E","symbols":["X","Y"]}]}`
		if partition == "" {
			fields += `,{"name":"c0","type":"long"}`
		}
		sink := fmt.Sprintf(`CREATE TABLE sink (c0 BIGINT NOT NULL, c1 STRING) %s WITH ('connector' = 'filesystem', 'path' = '%s/', 'format' = 'avro',
			'schema' = '{"type":"record","name":"R","fields":[%s]}');`, partition, t.TempDir(), fields)
		out := runScript(t, uniqueName(), inputTable(t, tb)+sink+"INSERT INTO sink SELECT * FROM t;")
		view := uniqueName()
		runScript(t, view, sink+"CREATE MATERIALIZED VIEW "+view+" AS SELECT c0, MAX(c1) AS c1 FROM sink GROUP BY c0;").expect(t, sink, nil, 0)
		out.rows = query(t, tb.weir, "SELECT * FROM "+view)
		out.expect(t, sink, tb.rows[1:], 1)
	}
}
