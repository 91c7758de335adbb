package protobuf

import (
	"errors"
	"fmt"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

// oneSchema is a registry that returns the same schema for every ID. An empty one has no schemas.
type oneSchema struct{ text string }

func (s *oneSchema) Find(id int32) (format.Schema, error) {
	if s.text == "" {
		return format.Schema{}, &format.Error{Reason: "not found"}
	}
	return format.Schema{ID: id, Kind: "PROTOBUF", Text: s.text}, nil
}

func TestRegisteredSchemasImportBuiltinFiles(t *testing.T) {
	imports := ""
	for name := range builtinImports {
		imports += fmt.Sprintf("import %q; ", name)
	}
	columns, registry := schema.MustParse("due:struct<year:int32,month:int32,day:int32>?"), &oneSchema{}
	d, err := NewDecoder(columns, format.Options{Schemas: registry}, true)
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(columns)
	record := &format.Record{Value: []byte{0, 0, 0, 0, 1, 0, 0x0a, 7, 0x08, 0xea, 0x0f, 0x10, 12, 0x18, 24}}
	if err := d.Decode(b, record); !errors.As(err, new(*format.Error)) {
		t.Errorf("unknown schema: %v", err)
	}
	registry.text = `syntax = "proto3"; import "unknown.proto"; message Order {}`
	if err := d.Decode(b, record); !errors.As(err, new(*format.Unready)) {
		t.Errorf("a schema that does not compile is blamed on the record: %v", err)
	}
	registry.text = `syntax = "proto3"; ` + imports + `message Order {
		google.type.Date due = 1;
		confluent.type.Decimal price = 2 [(confluent.field_meta) = { params: [{ key: "scale", value: "2" }], tags: ["PII"] }]; }`
	if err := d.Decode(b, record); err != nil {
		t.Fatal(err)
	}
	b.EndRow(0)
	due := b.Rows.Columns()[0].Children
	if got := fmt.Sprint(due[0].IntAt(0), due[1].IntAt(0), due[2].IntAt(0)); got != "2026 12 24" {
		t.Errorf("date %s, want 2026 12 24", got)
	}
}
