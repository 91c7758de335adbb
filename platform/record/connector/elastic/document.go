package elastic

import (
	"encoding/json"
	"net/url"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector/database"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// document is one as a server gives it.
type document struct {
	ID     string                     `json:"_id"`
	Found  bool                       `json:"found"`
	Source map[string]json.RawMessage `json:"_source"`
	Sort   []json.RawMessage          `json:"sort"`
}

// value reads what a document has in a field.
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

// reader makes rows of documents.
type reader struct {
	*database.RowReader
	names  []string
	values [][]byte
}

func newReader(index string, rows *schema.Schema) *reader {
	r := &reader{RowReader: database.NewRowReader("elasticsearch:"+index, rows, nil), names: rows.Names(), values: make([][]byte, len(rows.Fields))}
	for i := range rows.Fields {
		t := &rows.Fields[i].Type
		r.Columns = append(r.Columns, value{t, jsonformat.NewValueDecoder(t)})
	}
	return r
}

// of gives the values of a document, which are valid until the next call.
func (r *reader) of(d *document) [][]byte {
	for i, name := range r.names {
		r.values[i] = d.Source[name]
	}
	return r.values
}

// only asks for the fields that are read. A name with a sign that has a meaning there asks for all.
func (r *reader) only() string {
	if strings.ContainsAny(strings.Join(r.names, ""), ".,*") {
		return ""
	}
	return "_source_includes=" + url.QueryEscape(strings.Join(r.names, ","))
}
