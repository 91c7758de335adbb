package all

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/avro"
	"github.com/weirstream/weir/platform/record/format/jsonschema"
	"github.com/weirstream/weir/platform/record/format/protobuf"
)

// CheckKind returns an error unless a registered schema has the type that a framed format requires.
func CheckKind(name string, s format.Schema) error {
	kind := "PROTOBUF"
	if is(name, isDerived) {
		kind = "AVRO"
	} else if name == FramedJSON {
		kind = jsonschema.Kind
	}
	if s.Kind != kind {
		return fmt.Errorf("the schema has type %s, but format %s requires %s", s.Kind, name, kind)
	}
	return nil
}

// IsDerivedJSON reports whether a registered schema is a JSON Schema that a sink has derived from its columns.
func IsDerivedJSON(s format.Schema) bool {
	return s.Kind == jsonschema.Kind && jsonschema.IsDerived(s.Text)
}

// RegisteredColumns returns the columns of the rows that a framed format decodes from the records of a registered schema.
func RegisteredColumns(name string, s format.Schema, o format.Options) (*schema.Schema, error) {
	switch err := CheckKind(name, s); {
	case err != nil:
		return nil, err
	case name == FramedJSON:
		return jsonschema.Columns(s)
	case !is(name, isDerived):
		return protobuf.Columns(s, o)
	}
	record, err := avro.ParseRegistered(s)
	if err != nil {
		return nil, err
	}
	columns, err := record.Columns()
	if err == nil && o.RecordKey && record.ContainsUnionRow() {
		return nil, errors.New("a union of several types cannot be a key column")
	}
	if err != nil || !TellsChanges(name) {
		return columns, err
	}
	after := columns.Index("after")
	if after < 0 || columns.Fields[after].Type.Kind != schema.Struct {
		return nil, errors.New("the schema does not describe Debezium change events: it has no record field named 'after'")
	}
	var fields []schema.Field
	for _, f := range columns.Fields[after].Type.Fields { // events from before a column was added lack it
		fields = append(fields, schema.Field{Name: f.Name, Type: f.Type.Null()})
	}
	return schema.New(fields...)
}

// ReaderOptions returns the options that make a format read records as a registered schema describes them. An Avro reader schema
// supplies defaults and aliases, and a Protobuf schema supplies field numbers. The values contain no dollar sign, so they
// reference no secret.
func ReaderOptions(s format.Schema) (map[string]string, error) {
	if s.Kind == jsonschema.Kind { // records name their properties, and a sink finds the schema in the registry
		return map[string]string{}, nil
	}
	if s.Kind != "AVRO" {
		text, message, err := protobuf.ReaderSchema(s)
		return map[string]string{"schema": text, "message": message}, err
	}
	text, err := ReaderSchema(s)
	return map[string]string{"schema": strings.ReplaceAll(text, "$", `\u0024`)}, err
}

// ReaderSchema returns a registered Avro schema as one line of JSON without references.
func ReaderSchema(s format.Schema) (string, error) {
	if len(s.Needed) == 0 { // a sink finds this form in the registry
		var text bytes.Buffer
		err := json.Compact(&text, []byte(s.Text))
		return text.String(), err
	}
	record, err := avro.ParseRegistered(s)
	if err != nil {
		return "", err
	}
	return record.Standalone()
}

// CheckAvroKeys returns a decoder that rejects records whose framed key does not identify their row; see avro.CheckKeys.
func CheckAvroKeys(rows format.Changes, columns *schema.Schema, keys format.Options) (format.Changes, error) {
	return avro.CheckKeys(rows, columns, keys)
}

// TableOptions returns the options that make other files read as the schema of one file describes them. Call it only if
// the file's schema maps to columns.
func TableOptions(t format.Table) (map[string]string, error) {
	c, ok := t.(*avro.Container)
	if !ok {
		return nil, nil
	}
	s := format.Schema{Kind: "AVRO", Text: c.Head("avro.schema")}
	if record, err := avro.ParseRegistered(s); err != nil || !record.AffectsOlderRecords() {
		return nil, err
	}
	return ReaderOptions(s)
}
