package all

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
)

func TestEveryFormatReadsAndNearlyAllWrite(t *testing.T) {
	s := schema.MustParse("value:binary?")
	for _, name := range Names() {
		o := format.Options{}
		if name == "protobuf" {
			o.Schema = `syntax = "proto3"; message M { bytes value = 1; }`
		}
		if _, err := NewDecoder(name, s, o); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if name == "protobuf-confluent" {
			o.Schema = `syntax = "proto3"; message M { optional bytes value = 1; }`
		}
		if _, err := NewEncoder(name, s, o); (err == nil) == (name == "maxwell-json" || name == "canal-json" || name == "debezium-avro-confluent") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAnUnknownFormatIsRefusedWithThoseThereAre(t *testing.T) {
	_, err := NewDecoder("xml", schema.Raw(), format.Options{})
	if err == nil || err.Error() != `unknown format "xml": available formats are [json csv raw avro avro-confluent protobuf protobuf-confluent json-confluent debezium-avro-confluent debezium-json changelog-json maxwell-json canal-json]` {
		t.Error(err)
	}
}
