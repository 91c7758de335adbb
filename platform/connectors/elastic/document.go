package elastic

import (
	"bytes"
	"encoding/json"
	"net/url"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// document is a document as the server returns it.
type document struct {
	ID     string                     `json:"_id"`
	Index  string                     `json:"_index"`
	Found  bool                       `json:"found"`
	Source map[string]json.RawMessage `json:"_source"`
	Sort   []json.RawMessage          `json:"sort"`
}

// value decodes one field of a document.
type value struct {
	typ  *schema.Type
	json *jsonformat.ValueDecoder
}

// Append decodes a value, which is nil if the document lacks the field. After an error, the caller cancels the row.
func (v value) Append(to *frame.ColumnBuilder, text []byte) error {
	if text != nil {
		return v.json.Append(to, text)
	}
	if !v.typ.Nullable {
		return database.ErrNull
	}
	to.AppendNull()
	return nil
}

// reader converts documents to rows.
type reader struct {
	*database.RowReader
	fields []schema.Field
	values [][]byte
}

func newReader(index string, rows *schema.Schema) *reader {
	r := &reader{RowReader: database.NewRowReader("elasticsearch:"+index, rows, nil), fields: rows.Fields, values: make([][]byte, len(rows.Fields))}
	for i := range rows.Fields {
		t := &rows.Fields[i].Type
		r.Columns = append(r.Columns, value{t, jsonformat.NewValueDecoder(t)})
	}
	return r
}

// of returns the values of a document, which are valid until the next call.
func (r *reader) of(d *document) [][]byte {
	for i := range r.fields {
		r.values[i] = fieldOf(d.Source, r.fields[i].Name, &r.fields[i].Type)
	}
	return r.values
}

// fieldOf returns a field of an object, or nil. Like the server, it treats {"a.b":1} and {"a":{"b":1}} as equivalent.
func fieldOf(object map[string]json.RawMessage, name string, t *schema.Type) json.RawMessage {
	value := object[name]
	for i := 0; value == nil && i < len(name); i++ {
		var inner map[string]json.RawMessage
		if name[i] == '.' && json.Unmarshal(object[name[:i]], &inner) == nil {
			value = fieldOf(inner, name[i+1:], t)
		}
	}
	if t.Kind != schema.Struct {
		return value
	}
	var members map[string]json.RawMessage
	if value != nil && json.Unmarshal(value, &members) != nil {
		return value // the decoder reports that it is not an object
	}
	for path, member := range object {
		if rest, ok := strings.CutPrefix(path, name+"."); ok {
			if members == nil {
				members = map[string]json.RawMessage{}
			}
			members[rest] = member
		}
	}
	if members == nil {
		return value
	}
	for i := range t.Fields {
		if member := fieldOf(members, t.Fields[i].Name, &t.Fields[i].Type); member != nil {
			members[t.Fields[i].Name] = member
		}
	}
	merged := []byte{'{'}
	for member, text := range members {
		merged = append(append(append(jsonformat.AppendString(merged, []byte(member)), ':'), text...), ',')
	}
	return append(bytes.TrimSuffix(merged, []byte{','}), '}')
}

// only returns the query parameter that selects the fields to read, or an empty string for the whole document. When
// the server filters a document, it rounds every fractional number to a double.
func (r *reader) only() string {
	names := make([]string, len(r.fields))
	for i, f := range r.fields {
		if f.Type.Kind == schema.Decimal || f.Type.Kind.Nested() || strings.ContainsAny(f.Name, ".,*") {
			return ""
		}
		names[i] = f.Name
	}
	return "_source_includes=" + url.QueryEscape(strings.Join(names, ","))
}
