package deploy

import (
	"cmp"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// keyEncoding describes how a sink converts its key columns to bytes.
type keyEncoding struct {
	layout string
	schema string // the Avro schema without white space; empty if it is not known before the sink starts
}

func keyEncodingOf(sink *jobgraph.Operator) (e keyEncoding) {
	c := lineage.ConnectorOf(sink)
	option := func(name string) string { text, _ := c.Options[name].(string); return text }
	rows, err := schema.Parse(sink.Inputs[0])
	if err != nil || option("key") == "" || c.SinkCapabilities().TypedKeys {
		return e
	}
	columns, form := connector.KeyColumns(option("key"), rows), rowkey.Raw
	if len(columns) > 1 {
		form = rowkey.JSON
	}
	format := cmp.Or(option("key_format"), string(form))
	others := c.Settings().With(connector.RoleKey)
	delete(others, "key_format")
	delete(others, "key_schema")
	parts := []any{format, others}
	for _, name := range columns {
		if at := rows.Index(name); at >= 0 {
			parts = append(parts, keyType(rows.Fields[at].Type, format))
		}
	}
	return keyEncoding{lineage.Fingerprint(parts...), strings.Join(strings.Fields(option("key_schema")), "")}
}

// keyType returns a string that is the same for types whose equal values have the same encoding.
func keyType(t schema.Type, format string) string {
	switch t.Nullable = false; {
	case format == "avro-confluent", format == "json-confluent": // another type has another schema ID
	case t.Kind.Integer():
		t.Kind = schema.Int64
	case t.Kind == schema.Decimal:
		t.Precision = schema.MaxPrecision
	}
	return t.String()
}

// rekeys reports whether a sink writes other keys than an earlier sink did for the same rows.
func (r *result) rekeys(old *result) bool {
	now, was := r.keyEncoding, old.keyEncoding
	return r.key != old.key || now.layout != was.layout || now.schema != was.schema && now.schema != "" && was.schema != ""
}
