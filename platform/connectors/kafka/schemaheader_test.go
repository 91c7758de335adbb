package kafka

import (
	"encoding/binary"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/format"
)

func TestAHeaderCanIdentifyTheSchema(t *testing.T) {
	registry := registrytest.Start(t)
	for _, c := range []struct{ format, kind, schema, indexes, seven string }{
		{"avro-confluent", "", `{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`, "", "\x0e"},
		{"protobuf-confluent", "PROTOBUF", `syntax = "proto3"; message Other {} message R { int32 n = 1; }`, "\x02\x02", "\x08\x07"},
		{"json-confluent", "JSON", `{"type":"object","properties":{"n":{"type":"integer"}}}`, "", `{"n":7}`},
	} {
		id := uint32(registry.Add(c.format, registrytest.Schema{Kind: c.kind, Text: c.schema}))
		byGUID := func(id uint32) []byte {
			return append(binary.BigEndian.AppendUint32(append([]byte{1}, make([]byte, 12)...), id), c.indexes...)
		}
		byID := append(binary.BigEndian.AppendUint32([]byte{0}, id), c.indexes...)
		value := func(header []byte) format.Record {
			return format.Record{Value: []byte(c.seven), Headers: map[string][]byte{format.ValueSchemaHeader: header}}
		}
		with, columns := map[string]string{"brokers": "unused:9092", "topic": "t", "format": c.format, "registry": registry.URL}, schema.MustParse("n:int32")
		got, rejected := decodeRecords(t, with, columns,
			value(byGUID(id)), format.Record{Value: []byte(string(byID) + c.seven)}, value(byID), value(byGUID(9999)), value([]byte{1}), value(byGUID(id)))
		if databasetest.Same(t, got, []string{`+{"n":7}`, `+{"n":7}`, `+{"n":7}`, `+{"n":7}`}); rejected != 2 {
			t.Errorf("%s: got %d dead letters, want 2", c.format, rejected)
		}
		if c.kind == "PROTOBUF" { // not a key format
			continue
		}
		with["key"], with["key_format"] = "n", c.format
		got, _ = decodeRecords(t, with, columns, format.Record{Key: []byte(c.seven), Headers: map[string][]byte{format.KeySchemaHeader: byGUID(id)}})
		databasetest.Same(t, got, []string{`-{"n":7}`})
	}
}
