package kafka

import (
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/registry"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// inferredReader infers a table of the topic t, and returns a function that decodes a record to JSON or to its error.
func inferredReader(t *testing.T, s *registrytest.Server, with map[string]string) func(key, value string) string {
	t.Helper()
	maps.Copy(with, map[string]string{"brokers": "unused:9092", "topic": "t", "registry": s.URL})
	d, err := inferred(t, with)
	if err != nil {
		t.Fatal(err)
	}
	if maps.Copy(with, d.Options); len(d.Key) > 0 {
		with["key"] = strings.Join(d.Key, ";")
	}
	v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(with)))
	if err != nil {
		t.Fatal(err)
	}
	layout, err := layoutOf(sourceSpec, v, d.Columns)
	if err != nil {
		t.Fatal(err)
	}
	schemas, err := registry.New(registry.Config{URL: s.URL, Dial: testEnv.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(schemas.Close)
	decoders, err := layout.decoders(testEnv, with["format"], format.Options{Schemas: schemas, Schema: with["schema"], Message: with["message"], Key: d.Key})
	if err != nil {
		t.Fatal(err)
	}
	decoder := decoders()
	return func(key, value string) string {
		// A reader appends the metadata columns only after the record has been decoded.
		b, record := batch.NewBuilder(schema.MustParse(d.Columns.String()+",offset:int64")), &format.Record{Key: []byte(key), Value: []byte(value)}
		if len(d.Key) > 0 {
			_, err = decoder.(format.Changes).DecodeChanges(b, record)
		} else {
			err = decoder.Decode(b, record)
		}
		if err != nil {
			return err.Error()
		}
		b.Column(d.Columns.Len()).AppendInt64(0)
		return string(json.NewEncoder(d.Columns).Append(nil, b.Rows.Columns()[:d.Columns.Len()], 0))
	}
}

// frameOf registers a schema, and returns the start of its records.
func frameOf(s *registrytest.Server, subject string, schema registrytest.Schema) string {
	return string([]byte{0, 0, 0, 0, byte(s.Add(subject, schema))})
}

func TestARecordWhoseKeyHasGainedAFieldIsRejected(t *testing.T) {
	const id = `{"name":"id","type":"int"}`
	row := avroRecord("Row", id)
	for name, c := range map[string]struct{ schema, value string }{
		"avro-confluent":          {row, "\x02"},
		"debezium-avro-confluent": {avroRecord("Event", `{"name":"before","type":["null",`+row+`]},{"name":"after","type":["null","Row"]},{"name":"op","type":"string"}`), "\x00\x02\x02\x02c"},
	} {
		s := registrytest.Start(t)
		value := frameOf(s, "t-value", registrytest.Schema{Text: c.schema}) + c.value
		key := frameOf(s, "t-key", registrytest.Schema{Text: avroRecord("Key", id)})
		read := inferredReader(t, s, map[string]string{"format": name, "key.format": framedAvroKey})
		renamed := frameOf(s, "t-key", registrytest.Schema{Text: avroRecord("Key", `{"name":"no","type":"int","aliases":["id"]}`)})
		wider := frameOf(s, "t-key", registrytest.Schema{Text: avroRecord("Key", id+`,{"name":"tenant","type":"int","default":0}`)})
		for key, want := range map[string]string{key + "\x02": `{"id":1}`, renamed + "\x02": `{"id":1}`, wider + "\x02\x02": "key schema lacks (tenant)"} {
			if got := read(key, value); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
	}
}

func TestAnUpsertThatItsShorterKeyCannotDeleteIsRejected(t *testing.T) {
	const id, tenant = `{"name":"id","type":"int"}`, `,{"name":"tenant","type":"int","default":0}`
	s := registrytest.Start(t)
	value := frameOf(s, "t-value", registrytest.Schema{Text: avroRecord("Row", id+tenant)})
	shorter := frameOf(s, "t-key", registrytest.Schema{Text: avroRecord("Key", id)})
	s.Add("t-key", registrytest.Schema{Text: avroRecord("Key", id+tenant)})
	read := inferredReader(t, s, map[string]string{"format": "avro-confluent", "key.format": framedAvroKey})
	for row, want := range map[string]string{"\x02\x00": `{"id":1,"tenant":0}`, "\x02\x0a": "a tombstone could not delete the row"} {
		if got := read(shorter+"\x02", value+row); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAnAvroFieldThatIsRenamedAfterInferenceIsReadByItsAlias(t *testing.T) {
	s := registrytest.Start(t)
	s.Add("t-value", registrytest.Schema{Text: avroRecord("Row", `{"name":"a","type":["null","int"],"default":null}`)})
	read := inferredReader(t, s, map[string]string{"format": "avro-confluent"})
	renamed := frameOf(s, "t-value", registrytest.Schema{Text: avroRecord("Row", `{"name":"b","type":["null","int"],"default":null,"aliases":["a"]}`)})
	if got := read("", renamed+"\x02\x0e"); got != `{"a":7}` {
		t.Errorf("got %s", got)
	}
}

func TestProtobufFieldsAreMatchedByTheNumbersOfTheInferredSchema(t *testing.T) {
	for _, comment := range []string{"", "// in US$\n"} { // the second schema becomes a descriptor set
		s := registrytest.Start(t)
		version := func(fields, nested string) string {
			text := `syntax = "proto3"; import "google/protobuf/timestamp.proto"; ` + comment + "message M { " + fields + " message N { " + nested + " } }"
			return frameOf(s, "t-value", registrytest.Schema{Kind: "PROTOBUF", Text: text}) + "\x00"
		}
		older := version("int32 amount = 1; N line = 2;", "int32 count = 1;")
		version("int32 total = 1; N item = 2;", "int32 n = 1;")
		read := inferredReader(t, s, map[string]string{"format": "protobuf-confluent"})
		renumbered := version("int32 total = 3; N entry = 2;", "int32 quantity = 1;")
		for _, record := range []string{older + "\x08\x05\x12\x02\x08\x07", renumbered + "\x18\x05\x12\x02\x08\x07"} {
			if got := read("", record); got != `{"total":5,"item":{"n":7}}` {
				t.Errorf("%q: got %s", record, got)
			}
		}
	}
}

func TestADefaultDoesNotReplaceTheValueOfAKeyColumn(t *testing.T) {
	region := func(symbols string) registrytest.Schema {
		return registrytest.Schema{Text: avroRecord("R", `{"name":"r","default":"OTHER","type":{"type":"enum","name":"E","default":"OTHER","symbols":[`+symbols+`]}}`)}
	}
	s := registrytest.Start(t)
	s.Add("t-key", region(`"OTHER","EU"`))
	s.Add("t-value", region(`"OTHER","EU"`))
	read := inferredReader(t, s, map[string]string{"format": "avro-confluent", "key.format": framedAvroKey})
	extended := frameOf(s, "t-key", region(`"OTHER","EU","US"`))
	without := frameOf(s, "t-value", registrytest.Schema{Text: avroRecord("R", `{"name":"x","type":"int"}`)})
	eu, us := extended+"\x02", extended+"\x04"
	for record, want := range map[[2]string]string{{eu, eu}: `{"r":"EU"}`, {us, us}: "differs between", {eu, without + "\x00"}: "differs between"} {
		if got := read(record[0], record[1]); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", record, got, want)
		}
	}
}

func TestARenamedProtobufEnumValueHasItsInferredName(t *testing.T) {
	s := registrytest.Start(t)
	version := func(values string) string {
		text := `syntax = "proto3"; message M { S s = 1; map<string, S> m = 2; enum S { NONE = 0; ` + values + " } }"
		return frameOf(s, "t-value", registrytest.Schema{Kind: "PROTOBUF", Text: text}) + "\x00"
	}
	version("PAID = 1; SENT = 2;")
	read := inferredReader(t, s, map[string]string{"format": "protobuf-confluent"})
	for values, want := range map[string]string{
		"SETTLED = 1;": "PAID", "option allow_alias = true; SETTLED = 1; PAID = 1;": "PAID", "SENT = 1;": "SENT", "NEW = 1; PAID = 2;": "NEW",
	} {
		if got := read("", version(values)+"\x08\x01\x12\x05\x0a\x01k\x10\x01"); got != `{"s":"`+want+`","m":{"k":"`+want+`"}}` {
			t.Errorf("%s: got %s, want %s", values, got, want)
		}
	}
}
