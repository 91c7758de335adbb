package kafka

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
)

func avroRecord(name, fields string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}

func framed(id int, payload string) []byte {
	return append([]byte{0, 0, 0, 0, byte(id)}, payload...)
}

// decodeRecords returns the changes that a source with the options reads, and the number of rejected records.
func decodeRecords(t *testing.T, with map[string]string, rows *schema.Schema, records ...format.Record) (changes []string, rejected int) {
	t.Helper()
	v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(with)))
	if err == nil {
		_, err = aboutSource(v, rows)
	}
	if err != nil {
		t.Fatalf("%v: %v", with, err)
	}
	layout, err := layoutOf(sourceSpec, v, rows)
	options := formatoptions.WithKey(withTextKey(v), rows)
	if err == nil && v.Has("registry") {
		options.Schemas, err = registryOf(sourceSpec, testEnv, v)
	}
	if err != nil {
		t.Fatal(err)
	}
	decoders, err := layout.decoders(testEnv, v.Text("format"), options)
	if err != nil {
		t.Fatal(err)
	}
	r := (&reader{Source: &Source{cfg: SourceConfig{Schema: rows}}}).newRows(decoders())
	for i := range records {
		if r.Decode(&records[i], connector.Offset{Sequence: uint64(i)}) != nil {
			rejected++
		}
	}
	return databasetest.Changes(r.Finish("", 0)), rejected
}

func TestARejectedRecordLeavesNoRowInAnyFormat(t *testing.T) {
	s := registrytest.Start(t)
	const id, n = `{"name":"id","type":"int"}`, `{"name":"n","type":"int"}`
	keyID := s.Add("t-key", registrytest.Schema{Text: avroRecord("K", id)})
	keys := map[string][]byte{"raw": []byte("1"), "json": []byte(`{"id":1}`), "csv": []byte("1"), "avro": {2}, framedAvroKey: framed(keyID, "\x02")}
	values := map[string]map[string][]byte{
		"ALL": {"json": []byte(`{"id":1,"n":2}`), "csv": []byte("1,2"), "avro": {2, 4},
			framedAvroKey: framed(s.Add("t-value", registrytest.Schema{Text: avroRecord("V", id+","+n)}), "\x02\x04")},
		exceptKey: {"json": []byte(`{"n":2}`), "csv": []byte("2"), "avro": {4},
			framedAvroKey: framed(s.Add("t-value", registrytest.Schema{Text: avroRecord("V", n)}), "\x04")},
	}
	spoil := func(b []byte) []byte { return append(b[:len(b):len(b)], 'x') } // after columns have been appended
	for fields, byFormat := range values {
		for valueFormat, value := range byFormat {
			for keyFormat, key := range keys {
				with := map[string]string{"brokers": "unused:9092", "topic": "t", "key": "id", "format": valueFormat, "key_format": keyFormat, "value_fields": fields}
				if valueFormat == framedAvroKey || keyFormat == framedAvroKey {
					with["registry"] = s.URL
				}
				got, rejected := decodeRecords(t, with, schema.MustParse("id:int32,n:int32"), format.Record{Key: key, Value: spoil(value)},
					format.Record{Key: key, Value: value}, format.Record{Key: spoil(key)}, format.Record{}, format.Record{Key: key})
				if want := `[~{"id":1,"n":2} -{"id":1,"n":0}]`; fmt.Sprint(got) != want || rejected != 3 {
					t.Errorf("%v: got %v and %d rejected records, want %s and 3", with, got, rejected, want)
				}
			}
		}
	}
}

func TestAFieldFillsOnlyOneColumn(t *testing.T) {
	const oldFields = `{"name":"no","type":"int"}`
	s := registrytest.Start(t)
	old := s.Add("t-value", registrytest.Schema{Text: avroRecord("V", oldFields)})
	with := map[string]string{"brokers": "unused:9092", "topic": "t", "format": framedAvroKey, "registry": s.URL,
		"schema": avroRecord("V", oldFields+`,{"name":"id","aliases":["no"],"type":"int","default":7}`)}
	got, _ := decodeRecords(t, with, schema.MustParse("no:int32,id:int32"), format.Record{Value: framed(old, "\x02")})
	databasetest.Same(t, got, []string{`+{"no":1,"id":7}`})
}

func TestDefaultsApplyInEveryBranchOfAUnion(t *testing.T) {
	union := func(fields string) string {
		return avroRecord("V", `{"name":"u","type":["null",`+avroRecord("A", "")+`,`+avroRecord("B", fields)+`]}`)
	}
	s := registrytest.Start(t)
	old := s.Add("t-value", registrytest.Schema{Text: union("")})
	with := map[string]string{"brokers": "unused:9092", "topic": "t", "format": framedAvroKey, "registry": s.URL, "schema": union(`{"name":"n","type":"int","default":7}`)}
	got, _ := decodeRecords(t, with, schema.MustParse("u:struct<n:int32?>?"), format.Record{Value: framed(old, "\x02")}, format.Record{Value: framed(old, "\x04")})
	databasetest.Same(t, got, []string{`+{"u":{"n":null}}`, `+{"u":{"n":7}}`})
}

func TestASinkKeepsTheIDOfAnInferredSchemaWithReferences(t *testing.T) {
	s := registrytest.Start(t)
	s.Add("inner", registrytest.Schema{Text: avroRecord("Inner", `{"name":"n","type":"int"}`)})
	id := s.Add("t-value", registrytest.Schema{Text: avroRecord("V", `{"name":"i","type":"Inner"}`), Needed: []registrytest.Reference{{Name: "Inner", Subject: "inner", Version: 1}}})
	with := map[string]string{"brokers": "unused:9092", "topic": "t", "format": framedAvroKey, "registry": s.URL}
	d, err := inferred(t, with)
	if err != nil {
		t.Fatal(err)
	}
	v, err := sinkSpec.Read(marshal(t, sinkSpec.Options(with)))
	if err != nil {
		t.Fatal(err)
	}
	o := format.Options{Schema: d.Options["schema"]}
	if err := register(t.Context(), sinkSpec, testEnv, v, framedAvroKey, d.Columns, &o); err != nil || int(o.SchemaID) != id {
		t.Errorf("got schema %d and error %v, want schema %d", o.SchemaID, err, id)
	}
}
