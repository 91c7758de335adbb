package kafka

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/registry"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

func TestColumnsAreInferredFromTheRegistry(t *testing.T) {
	const order = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":["null","string"]}]}`
	s := registrytest.Start(t)
	s.Add("orders-value", registrytest.Schema{Text: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`})
	s.Add("orders-value", registrytest.Schema{Text: order})
	s.Add("changes-value", registrytest.Schema{
		Text:   `{"type":"record","name":"Envelope","fields":[{"name":"before","type":["null","Order"]},{"name":"after","type":["null","Order"]},{"name":"op","type":"string"}]}`,
		Needed: []registrytest.Reference{{Name: "Order", Subject: "orders-value", Version: 2}},
	})
	s.Add("orders-key", registrytest.Schema{Text: `{"type":"record","name":"Key","fields":[{"name":"id","type":"long"}]}`})
	s.Add("region", registrytest.Schema{Text: `{"type":"record","name":"Key","fields":[{"name":"region","type":"string"},{"name":"no","type":"int"}]}`})
	s.Add("clicks-value", registrytest.Schema{Kind: "PROTOBUF", Text: `syntax = "proto3"; message Click { string city = 1; }`})
	s.Add("unions-value", registrytest.Schema{Text: avroRecord("U", `{"name":"n","type":["null","long","double"]}`)})
	s.Add("wide-value", registrytest.Schema{Text: avroRecord("W", `{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":64,"scale":2}}`)})
	const avroKey, separate = "key.format=avro-confluent ", "value.fields-include=EXCEPT_KEY "
	for _, c := range []struct{ topic, format, options, want string }{
		{"orders", "avro-confluent", "", "id:int64,note:utf8? [] [schema]"},
		{"changes", "debezium-avro-confluent", avroKey + "key_subject=orders-key", "id:int64?,note:utf8? [id] [key_schema schema]"},
		{"clicks", "protobuf-confluent", "", "city:utf8? [] [message schema]"},
		{"clicks", "protobuf-confluent", avroKey + "key=city", "city:utf8? [] [message schema]"},
		{"orders", "avro-confluent", avroKey + "key=id", "id:int64,note:utf8? [] [key_schema schema]"},
		{"unions", "avro-confluent", "", "n:float64? [] [schema]"},
		{"orders", "avro-confluent", avroKey, "id:int64,note:utf8? [id] [key_schema schema]"},
		{"orders", "avro-confluent", avroKey + separate + "key.fields-prefix=k_", "k_id:int64?,id:int64,note:utf8? [k_id] [key_schema schema]"},
		{"clicks", "protobuf-confluent", avroKey + separate + "key_subject=region key=no", "no:int32?,city:utf8? [no] [key_schema message schema]"},
		{"orders", "avro-confluent", avroKey + "key_subject=region", `field "region" of subject region is not a field of the value`},
		{"orders", "debezium-avro-confluent", "", "does not describe Debezium change events"},
		{"clicks", "avro-confluent", "", "the schema has type PROTOBUF"},
		{"wide", "avro-confluent", "", "d:utf8 [] [schema]"},
		{"orders;wide", "avro-confluent", "", "required to infer columns from a topic list"},
		{"absent", "avro-confluent", "", "subject absent-value"},
	} {
		with := map[string]string{"brokers": "unused:9092", "topic": c.topic, "format": c.format, "registry": s.URL}
		for option := range strings.FieldsSeq(c.options) {
			name, value, _ := strings.Cut(option, "=")
			with[name] = value
		}
		d, err := inferred(t, with)
		if err != nil && !strings.Contains(err.Error(), c.want) || err == nil && fmt.Sprint(d.Columns, d.Key, slices.Sorted(maps.Keys(d.Options))) != c.want {
			t.Errorf("%+v: got %v and error %v", c, d, err)
		}
	}
}

func inferred(t *testing.T, with map[string]string) (connector.Description, error) {
	t.Helper()
	v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(with)))
	if err != nil {
		t.Fatal(err)
	}
	return inferColumns(t.Context(), connector.Env{Dial: new(net.Dialer).DialContext}, v)
}

func TestInferredColumnsReadOlderRecordsWithTheLatestDefaults(t *testing.T) {
	s := registrytest.Start(t)
	old := s.Add("orders-value", registrytest.Schema{Text: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`})
	s.Add("orders-value", registrytest.Schema{Text: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
		{"name":"currency","type":"string","default":"US$"}]}`})
	d, err := inferred(t, map[string]string{"brokers": "unused:9092", "topic": "orders", "format": "avro-confluent", "registry": s.URL})
	if err != nil || strings.ContainsAny(d.Options["schema"], "$\n") {
		t.Fatalf("got the options %q and error %v", d.Options, err)
	}
	schemas, err := registry.New(registry.Config{URL: s.URL, Dial: testEnv.Dial})
	if err != nil {
		t.Fatal(err)
	}
	defer schemas.Close()
	decoder, err := formats.NewDecoder("avro-confluent", d.Columns, format.Options{Schema: d.Options["schema"], Schemas: schemas})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(d.Columns)
	if err := decoder.Decode(b, &format.Record{Value: []byte{0, 0, 0, 0, byte(old), 2}}); err != nil {
		t.Fatal(err)
	}
	if got := b.Rows.Columns()[1].StringAt(0); got != "US$" {
		t.Errorf("the currency is %q", got)
	}
}

func TestAnInferredKeyIsReadAndWrittenWithItsRegisteredSchema(t *testing.T) {
	s := registrytest.Start(t)
	value := s.Add("orders-value", registrytest.Schema{Text: `{"type":"record","name":"Order","fields":[{"name":"n","type":"int"}]}`})
	old := s.Add("orders-key", registrytest.Schema{Text: `{"type":"record","name":"Key","fields":[{"name":"no","type":"int"}]}`})
	latest := s.Add("orders-key", registrytest.Schema{Text: `{"type":"record","name":"Key","fields":[{"name":"id","type":"int","aliases":["no"]},{"name":"region","type":"string","default":"eu"}]}`})
	with := map[string]string{"brokers": "unused:9092", "topic": "orders", "format": "avro-confluent", "registry": s.URL, "key.format": framedAvroKey, "value_fields": exceptKey}
	d, err := inferred(t, with)
	if err != nil {
		t.Fatal(err)
	}
	with["key_schema"] = d.Options["key_schema"]
	layout := func(spec connector.Spec, key string) recordLayout {
		with["key"] = key
		v, err := spec.Read(marshal(t, spec.Options(with)))
		if err != nil {
			t.Fatal(err)
		}
		l, err := layoutOf(spec, v, d.Columns)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	layout(sourceSpec, "region") // a part of the key
	source, sink := layout(sourceSpec, "id;region"), layout(sinkSpec, "id;region")
	schemas, err := registry.New(registry.Config{URL: s.URL, Dial: testEnv.Dial})
	if err != nil {
		t.Fatal(err)
	}
	defer schemas.Close()
	decoders, err := source.decoders(testEnv, "avro-confluent", format.Options{Schemas: schemas})
	encoders, failed := sink.keyEncoders(t.Context(), testEnv, d.Columns)
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	b, keys := batch.NewBuilder(d.Columns), encoders()
	if err := decoders().Decode(b, &format.Record{Key: []byte{0, 0, 0, 0, byte(old), 2}, Value: []byte{0, 0, 0, 0, byte(value), 4}}); err != nil {
		t.Fatal(err)
	}
	b.EndRow(batch.NoTime)
	keys.Load(b.Rows.Columns())
	if got, _ := keys.Append(nil, 0); !slices.Equal(got, []byte{0, 0, 0, 0, byte(latest), 2, 4, 'e', 'u'}) {
		t.Errorf("the key is %q, and the latest schema has the ID %d", got, latest)
	}
}

func TestASinkWithoutAutoRegistrationNeverChangesTheRegistry(t *testing.T) {
	const row = `{"type":"record","name":"Row","namespace":"shop","fields":[{"name":"s","type":"string"},{"name":"n","type":"long"}]}`
	s := registrytest.Start(t)
	id := s.Add("rows-value", registrytest.Schema{Text: row})
	s.Add("other-value", registrytest.Schema{Text: `{"type":"record","name":"Other","fields":[{"name":"x","type":"long"}]}`})
	for _, c := range []struct{ topic, schema, want string }{
		{"rows", "", ""},
		{"rows", row, ""},
		{"rows", strings.Replace(row, "shop", "store", 1), "Schema not found"},
		{"other", "", "latest schema of subject other-value"},
		{"absent", "", "auto_register is false"},
	} {
		v, err := sinkSpec.Read(marshal(t, sinkSpec.Options(map[string]string{
			"brokers": "unused:9092", "topic": c.topic, "format": "avro-confluent", "registry": s.URL, "avro-confluent.auto.register.schemas": "false",
		})))
		if err != nil {
			t.Fatal(err)
		}
		o := format.Options{Schema: c.schema}
		err = register(t.Context(), sinkSpec, testEnv, v, "avro-confluent", rowSchema, &o)
		if c.want == "" && (err != nil || int(o.SchemaID) != id) || c.want != "" && (!errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: schema %d, error %v", c, o.SchemaID, err)
		}
	}
	for _, request := range s.Asked() {
		if strings.HasSuffix(request, "/versions") {
			t.Errorf("the sink sent %s", request)
		}
	}
}

func TestAPrimitiveAvroKeyIsReadIntoTheOnlyKeyColumn(t *testing.T) {
	s := registrytest.Start(t)
	id := s.Add("t-key", registrytest.Schema{Text: `"long"`})
	v, err := sourceSpec.Read(marshal(t, map[string]any{
		"brokers": "unused:9092", "topic": "t", "key": "k", "key_format": framedAvroKey, "key_registry": s.URL, "value_fields": exceptKey,
	}))
	if err != nil {
		t.Fatal(err)
	}
	rows := schema.MustParse("k:int64,n:int32?")
	layout, err := layoutOf(sourceSpec, v, rows)
	if err != nil {
		t.Fatal(err)
	}
	decoders, err := layout.decoders(connector.Env{Dial: new(net.Dialer).DialContext}, "json", format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(rows)
	const zigzag21 = 42
	if err := decoders().Decode(b, &format.Record{Key: []byte{0, 0, 0, 0, byte(id), zigzag21}, Value: []byte(`{"n":1}`)}); err != nil {
		t.Fatal(err)
	}
	if got := b.Rows.Columns()[0].IntAt(0); got != 21 {
		t.Errorf("the key is %d, want 21", got)
	}
}

func TestAnUpsertSinkDoesNotSwitchToANewKeySchema(t *testing.T) {
	first := avroRecord("Key", `{"name":"id","type":"long"}`)
	s := registrytest.Start(t)
	s.Add("rows-key", registrytest.Schema{Text: first})
	with := map[string]string{"brokers": "unused:9092", "topic": "rows", "format": "json", "registry": s.URL, "key": "id", "key.format": framedAvroKey, "auto_register": "false"}
	start := func(mode connector.Mode) error {
		v, err := sinkSpec.Read(marshal(t, sinkSpec.Options(with)))
		if err != nil {
			t.Fatal(err)
		}
		sink, err := openSink(t.Context(), testEnv, v, schema.MustParse("id:int64"), connector.SinkPlan{Mode: mode})
		if err != nil {
			return err
		}
		return sink.Close()
	}
	if err := start(connector.Upsert); err != nil {
		t.Fatal(err)
	}
	s.Add("rows-key", registrytest.Schema{Text: avroRecord("Key", `{"name":"id","type":"long","doc":"the key"}`)})
	if err := start(connector.Upsert); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "set key_schema") {
		t.Errorf("with two versions: %v", err)
	}
	appending := start(connector.Append)
	with["key_schema"] = first
	if err := errors.Join(appending, start(connector.Upsert)); err != nil {
		t.Error(err)
	}
}
