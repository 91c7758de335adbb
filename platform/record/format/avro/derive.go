package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Without an explicit schema, Weir derives the same schema from the columns as Flink does, including the record names.
// A subject that a Flink job has written to therefore keeps its schema.
const (
	derivedSpace = "org.apache.flink.avro.generated"
	derivedName  = "record"
)

// SchemaOf derives an Avro schema from columns.
func SchemaOf(s *schema.Schema) (string, error) {
	fields := make([]sqltype.Field, len(s.Fields))
	for i, f := range s.Fields {
		t, err := sqltype.FromColumn(f.Type)
		if err != nil {
			return "", fmt.Errorf("column %q: %w", f.Name, err)
		}
		fields[i] = sqltype.Field{Name: f.Name, Type: t}
	}
	return SchemaOfTable(fields)
}

// SchemaOfTable derives an Avro schema from SQL columns, whose types include the precision of
// times.
func SchemaOfTable(fields []sqltype.Field) (string, error) {
	t, err := derive(sqltype.Type{Kind: sqltype.Row, Fields: fields}, derivedName)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(t)
	return string(text), err
}

// These have their attributes in the order in which Avro's own library writes them.
type (
	derivedRecord struct {
		Type      string         `json:"type"`
		Name      string         `json:"name"`
		Namespace string         `json:"namespace,omitempty"`
		Fields    []derivedField `json:"fields"`
	}
	derivedField struct {
		Name    string           `json:"name"`
		Type    any              `json:"type"`
		Default *json.RawMessage `json:"default,omitempty"`
	}
	derivedItems struct {
		Type   string `json:"type"`
		Items  any    `json:"items,omitempty"`
		Values any    `json:"values,omitempty"`
	}
	derivedLogical struct {
		Type      string `json:"type"`
		Logical   string `json:"logicalType"`
		Precision int    `json:"precision,omitempty"`
		Scale     *int   `json:"scale,omitempty"`
	}
)

var noDefault = json.RawMessage("null")

func derive(t sqltype.Type, name string) (any, error) {
	out, err := derivePlain(t, name)
	if err == nil && t.Nullable {
		out = []any{"null", out}
	}
	return out, err
}

func derivePlain(t sqltype.Type, name string) (any, error) {
	switch t.Kind {
	case sqltype.Boolean:
		return "boolean", nil
	case sqltype.TinyInt, sqltype.SmallInt, sqltype.Int:
		return "int", nil
	case sqltype.BigInt:
		return "long", nil
	case sqltype.Float:
		return "float", nil
	case sqltype.Double:
		return "double", nil
	case sqltype.Char, sqltype.Varchar:
		return "string", nil
	case sqltype.Binary, sqltype.Varbinary:
		return "bytes", nil
	case sqltype.Decimal:
		return derivedLogical{"bytes", "decimal", t.Precision, &t.Scale}, nil
	case sqltype.Date:
		return derivedLogical{Type: "int", Logical: "date"}, nil
	case sqltype.Time:
		if t.Precision <= 3 {
			return derivedLogical{Type: "int", Logical: "time-millis"}, nil
		}
		return derivedLogical{Type: "long", Logical: "time-micros"}, nil
	case sqltype.Timestamp:
		if t.Precision <= 3 { // as in Flink, although the timestamp has no time zone
			return derivedLogical{Type: "long", Logical: "timestamp-millis"}, nil
		}
		return derivedLogical{Type: "long", Logical: "local-timestamp-micros"}, nil
	case sqltype.TimestampLTZ:
		if t.Precision <= 3 {
			return derivedLogical{Type: "long", Logical: "timestamp-millis"}, nil
		}
		return derivedLogical{Type: "long", Logical: "timestamp-micros"}, nil
	case sqltype.Array:
		items, err := derive(*t.Elem, name)
		return derivedItems{Type: "array", Items: items}, err
	case sqltype.Multiset:
		if !t.Elem.Kind.Text() {
			return nil, errors.New("the keys of an Avro map must be strings")
		}
		return derivedItems{Type: "map", Values: "int"}, nil
	case sqltype.Map:
		if !t.Key.Kind.Text() {
			return nil, fmt.Errorf("the keys of an Avro map must be strings, not %s", t.Key.Plain())
		}
		values, err := derive(*t.Elem, name)
		return derivedItems{Type: "map", Values: values}, err
	case sqltype.Row:
		return deriveRecord(t, name)
	}
	return nil, fmt.Errorf("type %s has no Avro equivalent", t.Plain())
}

func deriveRecord(t sqltype.Type, name string) (any, error) {
	r := derivedRecord{Type: "record", Name: name}
	if name == derivedName {
		r.Namespace = derivedSpace
	}
	for _, f := range t.Fields {
		if !validName(f.Name) {
			return nil, fmt.Errorf("column %q: Avro names can contain only letters, digits and underscores: rename the column", f.Name)
		}
		of, err := derive(f.Type, name+"_"+f.Name)
		if err != nil {
			return nil, fmt.Errorf("column %q: %w", f.Name, err)
		}
		field := derivedField{Name: f.Name, Type: of}
		if f.Type.Nullable {
			field.Default = &noDefault
		}
		r.Fields = append(r.Fields, field)
	}
	return r, nil
}

func validName(s string) bool {
	for i, c := range []byte(s) {
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && c != '_' && (i == 0 || c < '0' || c > '9') {
			return false
		}
	}
	return s != ""
}

// Columns returns the columns for all fields of a record, or for all branches of a union.
func (t *Type) Columns() (*schema.Schema, error) {
	if t.Kind != Record && !t.infersUnionRow() {
		return nil, fmt.Errorf("the top-level Avro type is %s, expected a record", t)
	}
	fields := 0
	c, err := t.column(0, &fields)
	if err != nil {
		return nil, err
	}
	return schema.New(c.Fields...)
}

var errTooDeep = errors.New("the type is recursive or too deeply nested for a column")

func (t *Type) column(level int, all *int) (schema.Type, error) {
	if *all++; level > schema.MaxLevels || *all > schema.MaxFields*schema.MaxLevels {
		return schema.Type{}, errTooDeep
	}
	switch t.Kind {
	case Boolean:
		return schema.Of(schema.Bool), nil
	case Int, Long:
		switch t.Logical {
		case "date":
			return schema.Of(schema.Date32), nil
		case "time-millis", "time-micros":
			return schema.Of(schema.Time), nil
		case "timestamp-millis", "timestamp-micros", "timestamp-nanos":
			return schema.Of(schema.Timestamp), nil
		case "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
			return schema.Of(schema.DateTime), nil
		}
		return schema.Of(schema.Int32 + schema.Kind(t.Kind-Int)), nil
	case Float, Double:
		return schema.Of(schema.Float32 + schema.Kind(t.Kind-Float)), nil
	case Bytes, Fixed:
		switch {
		case t.Logical == "uuid":
			return schema.Of(schema.Utf8), nil
		case t.Logical == "decimal" && t.Precision <= schema.MaxPrecision:
			return schema.DecimalOf(t.Precision, t.Scale), nil
		case t.Logical == "decimal":
			return schema.Of(schema.Utf8), nil
		}
		return schema.Of(schema.Binary), nil
	case String, Enum:
		return schema.Of(schema.Utf8), nil
	case Array:
		of, err := t.Items.column(level+1, all)
		return schema.ListOf(of), err
	case Map:
		of, err := t.Items.column(level+1, all)
		return schema.MapOf(schema.Of(schema.Utf8), of), err
	case Union:
		return t.unionColumn(level, all)
	case Record:
		var fields []schema.Field
		for _, f := range t.Fields {
			c, err := f.Type.column(level+1, all)
			if level > 0 && errors.Is(err, errTooDeep) { // the path would repeat itself
				return c, err
			}
			if err != nil {
				return c, fmt.Errorf("field %s: %w", strconv.Quote(f.Name), err)
			}
			fields = append(fields, schema.Field{Name: f.Name, Type: c})
		}
		return schema.StructOf(fields...), nil
	}
	return schema.Type{Kind: schema.Utf8, Nullable: true}, nil // the null type, which exporters use for an empty column
}

// unionColumn returns the type of a union's only branch besides null, the common type of numeric branches, or a union row.
func (t *Type) unionColumn(level int, all *int) (c schema.Type, err error) {
	branches := t.alternatives()
	switch {
	case len(branches) == 1:
		c, err = branches[0].column(level, all)
	case len(branches) == 0:
		c = schema.Of(schema.Utf8)
	case t.infersUnionRow():
		c, err = t.unionRow(level, all)
	case slices.ContainsFunc(branches, func(b *Type) bool { return b.Kind >= Float }):
		c = schema.Of(schema.Float64)
	default:
		c = schema.Of(schema.Int64)
	}
	c.Nullable = len(branches) < len(t.Branches)
	return c, err
}

// asKey returns the type by which a record key is read or written. If the key has one column and its type is not a
// record, that is a record with one field, which has the same encoding.
func (t *Type) asKey(columns *schema.Schema) *Type {
	if t.Kind == Record || columns.Len() != 1 {
		return t
	}
	return &Type{Kind: Record, Fields: []Field{{Name: columns.Fields[0].Name, Type: t}}}
}
