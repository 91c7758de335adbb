package kafka

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// sinkRecord returns the key and value that a sink writes for a row in JSON, or the error.
func sinkRecord(t *testing.T, with map[string]string, columns *schema.Schema, row string) string {
	t.Helper()
	v, err := sinkSpec.Read(marshal(t, sinkSpec.Options(with)))
	b := batch.NewBuilder(columns)
	d, _ := json.NewDecoder(columns, format.Options{})
	if err := errors.Join(err, d.Decode(b, &format.Record{Value: []byte(row)})); err != nil {
		t.Fatal(err)
	}
	b.EndRow(batch.NoTime)
	sink, err := openSink(t.Context(), testEnv, v, columns, connector.SinkPlan{Mode: connector.Append})
	if err != nil {
		return err.Error()
	}
	defer sink.Close()
	e, err := newEncoding(sink.(*Sink).cfg, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := b.Finish("", 0)
	if e.keys != nil {
		e.keys.Load(rows.Columns)
	}
	r, err := e.make(rows, 0, time.Time{})
	if err != nil {
		return err.Error()
	}
	return string(r.Key) + string(r.Value)
}

func framedWith(id int, value string) string { return fmt.Sprintf("\x00\x00\x00\x00%c%s", id, value) }

func TestInferredSinksWriteSubjectsWithReferences(t *testing.T) {
	for _, c := range []struct{ format, kind, part, root, want string }{
		{"avro-confluent", "", avroRecord("A", `{"name":"n","type":"int"}`), `["string","A"]`, "\x02\x06"},
		{"json-confluent", "JSON", `{"type":"object","properties":{"n":{"type":"integer"}}}`, `{"oneOf":[{"type":"string"},{"$ref":"A"}]}`, `{"n":3}`},
		{"protobuf-confluent", "PROTOBUF", `syntax = "proto3"; message P { int32 n = 1; }`, `syntax = "proto3"; import "A"; message M { P A = 1; }`, "\x00\x0a\x02\x08\x03"},
	} {
		s := registrytest.Start(t)
		s.Add("part", registrytest.Schema{Kind: c.kind, Text: c.part})
		id := s.Add("t-value", registrytest.Schema{Kind: c.kind, Text: c.root, Needed: []registrytest.Reference{{Name: "A", Subject: "part", Version: 1}}})
		with := map[string]string{"brokers": "unused:9092", "topic": "t", "format": c.format, "registry": s.URL}
		d, err := inferred(t, with)
		if err != nil {
			t.Fatal(err)
		}
		maps.Copy(with, d.Options)
		for range 2 { // the second time, the sink restarts after the subject has changed
			if got := sinkRecord(t, with, d.Columns, `{"A":{"n":3}}`); got != framedWith(id, c.want) {
				t.Errorf("%s: got %q", c.format, got)
			}
			if c.kind != "JSON" { // a JSON sink uses the latest version
				s.Add("t-value", registrytest.Schema{Kind: c.kind, Text: c.part})
			}
		}
	}
}

func TestAKeyMustBeASymbolOfItsEnum(t *testing.T) {
	for name, c := range map[string]struct{ kind, text, want string }{
		"avro-confluent": {"", `{"type":"enum","name":"E","symbols":["A","B"]}`, "\x02"},
		"json-confluent": {"JSON", `{"enum":["A","B"]}`, `"B"`},
	} {
		s := registrytest.Start(t)
		id := s.Add("t-key", registrytest.Schema{Kind: c.kind, Text: c.text})
		with := map[string]string{"brokers": "unused:9092", "topic": "t", "registry": s.URL, "key": "k", "key_format": name, "auto_register": "false"}
		for row, want := range map[string]string{`{"k":"B"}`: framedWith(id, c.want), `{"k":"C"}`: "invalid key"} {
			if got := sinkRecord(t, with, schema.MustParse("k:utf8"), row); !strings.HasPrefix(got, want) {
				t.Errorf("%s, %s: got %q", name, row, got)
			}
		}
	}
}

func TestAJSONSinkEvolvesOnlyItsOwnSchema(t *testing.T) {
	s := registrytest.Start(t)
	id := s.Add("foreign-value", registrytest.Schema{Kind: "JSON", Text: `{"properties":{"a":{"type":"integer"}}}`})
	for _, c := range []struct{ topic, columns, want string }{
		{"foreign", "a:int32", framedWith(id, `{"a":1}`)},
		{"foreign", "a:int32,b:bool?", `column "b" is not in the JSON Schema`},
		{"own", "a:int32", framedWith(id+1, `{"a":1}`)},
		{"own", "a:int32,b:bool?", framedWith(id+2, `{"a":1,"b":null}`)},
	} {
		with := map[string]string{"brokers": "unused:9092", "topic": c.topic, "format": "json-confluent", "registry": s.URL}
		if got := sinkRecord(t, with, schema.MustParse(c.columns), `{"a":1}`); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
