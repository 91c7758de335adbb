package iceberg

import (
	"fmt"
	"slices"
	"strings"

	apache "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/parquet"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// column is a field of a table's schema, the element of a list, or the key or value of a map.
type column struct {
	ID       int
	Name     string
	Required bool
	Type     typ
	// HasDefault reports an initial default. It belongs to format version 3, but some engines also set it in version 2.
	HasDefault bool
}

// typ is the type of a column, in the form that the mapping to Weir's types and to Parquet uses.
type typ struct {
	Name             string // such as long, decimal, struct, list or map
	Precision, Scale int    // of a decimal
	Parts            []column
}

func columnsOf(fields []apache.NestedField) []column {
	columns := make([]column, len(fields))
	for i, f := range fields {
		columns[i] = column{ID: f.ID, Name: f.Name, Required: f.Required, Type: typOf(f.Type), HasDefault: f.InitialDefault != nil}
	}
	return columns
}

func typOf(t apache.Type) typ {
	switch t := t.(type) {
	case apache.NestedType:
		return typ{Name: t.Type(), Parts: columnsOf(t.Fields())}
	case apache.DecimalType:
		return typ{Name: decimalType, Precision: t.Precision(), Scale: t.Scale()}
	}
	return typ{Name: t.String()}
}

// The nested types.
const (
	structType = "struct"
	listType   = "list"
	mapType    = "map"
)

const (
	decimalType = "decimal"
	uuidType    = "uuid"
)

// fixedLength returns the length of a fixed type, or 0 for any other type.
func (t typ) fixedLength() (length int) {
	_, _ = fmt.Sscanf(t.Name, "fixed[%d]", &length) // other types leave it at 0
	return length
}

func (t typ) String() string {
	if t.Name == decimalType {
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	}
	return t.Name
}

func (t typ) floating() bool { return t.Name == "float" || t.Name == "double" }

// primitives are the types of new columns, except for decimals and nested types.
var primitives = map[schema.Kind]apache.Type{
	schema.Bool: apache.BooleanType{}, schema.Int8: apache.Int32Type{}, schema.Int16: apache.Int32Type{}, schema.Int32: apache.Int32Type{}, schema.Int64: apache.Int64Type{},
	schema.Float32: apache.Float32Type{}, schema.Float64: apache.Float64Type{}, schema.Utf8: apache.StringType{}, schema.Binary: apache.BinaryType{},
	schema.Date32: apache.DateType{}, schema.Time: apache.TimeType{}, schema.DateTime: apache.TimestampType{}, schema.Timestamp: apache.TimestampTzType{},
}

// newFields returns the Iceberg fields for new columns, with the field IDs after last.
func newFields(fields []schema.Field, last *int) []apache.NestedField {
	out := make([]apache.NestedField, len(fields))
	for i, f := range fields {
		*last++
		out[i] = apache.NestedField{ID: *last, Name: f.Name, Required: !f.Type.Nullable}
	}
	for i := range fields {
		out[i].Type = newType(&fields[i].Type, last)
	}
	return out
}

func newType(t *schema.Type, last *int) apache.Type {
	switch t.Kind {
	case schema.Decimal:
		return apache.DecimalTypeOf(t.Precision, t.Scale)
	case schema.Struct:
		return &apache.StructType{FieldList: newFields(t.Fields, last)}
	case schema.List:
		e := newFields([]schema.Field{{Type: *t.Elem}}, last)[0]
		return &apache.ListType{ElementID: e.ID, Element: e.Type, ElementRequired: e.Required}
	case schema.Map:
		entry := newFields([]schema.Field{{Type: *t.Key}, {Type: *t.Elem}}, last)
		return &apache.MapType{KeyID: entry[0].ID, KeyType: entry[0].Type, ValueID: entry[1].ID, ValueType: entry[1].Type, ValueRequired: entry[1].Required}
	}
	return primitives[t.Kind]
}

// fit returns the fields as the table's files store them, with their field IDs. They have the table's types, provided that
// these can hold all values.
func fit(fields []schema.Field, of []column, path string) (in []schema.Field, ids []parquet.ID, err error) {
	for i := range fields {
		f := &fields[i]
		to := columnNamed(of, f.Name)
		if to == nil {
			if slices.ContainsFunc(of, func(c column) bool { return strings.EqualFold(c.Name, f.Name) }) { // add_columns would not add it
				return nil, nil, missingColumn(of, path, f.Name)
			}
			return nil, nil, fmt.Errorf("%w (to create it, set the add_columns option)", missingColumn(of, path, f.Name))
		}
		t, id, err := fitType(&f.Type, to, path+f.Name)
		if err != nil {
			return nil, nil, err
		}
		in, ids = append(in, schema.Field{Name: f.Name, Type: t}), append(ids, id)
	}
	for i := range of {
		if c := &of[i]; c.Required && !hasField(fields, c.Name) {
			return nil, nil, fmt.Errorf("the table requires column %q: add a column with that name to the sink", path+c.Name)
		}
	}
	return in, ids, nil
}

func hasField(fields []schema.Field, name string) bool {
	for i := range fields {
		if fields[i].Name == name {
			return true
		}
	}
	return false
}

func fitType(t *schema.Type, to *column, path string) (in schema.Type, id parquet.ID, err error) {
	id.Number = to.ID
	if t.Nullable && to.Required {
		return in, id, fmt.Errorf("column %q is nullable, but the table requires a value; declare the column NOT NULL", path)
	}
	k, ok := t.Kind, false
	switch to.Type.Name {
	case "boolean":
		in, ok = schema.Of(schema.Bool), k == schema.Bool
	case "int":
		in, ok = schema.Of(schema.Int32), k.Integer() && k < schema.Int64
	case "long":
		in, ok = schema.Of(schema.Int64), k.Integer()
	case "float":
		in, ok = schema.Of(schema.Float32), k == schema.Float32
	case "double":
		in, ok = schema.Of(schema.Float64), k == schema.Float32 || k == schema.Float64
	case decimalType:
		in = schema.DecimalOf(to.Type.Precision, to.Type.Scale)
		ok = k == schema.Decimal && t.Scale == to.Type.Scale && t.Precision <= to.Type.Precision
	case "string":
		in, ok = schema.Of(schema.Utf8), k == schema.Utf8
	case uuidType:
		in, ok, id.UUID = schema.Of(schema.Utf8), k == schema.Utf8, true
	case "binary":
		in, ok = schema.Of(schema.Binary), k.VarLen()
	case "date":
		in, ok = schema.Of(schema.Date32), k == schema.Date32
	case "time":
		in, ok = schema.Of(schema.Time), k == schema.Time
	case "timestamp":
		in, ok = schema.Of(schema.DateTime), k == schema.DateTime
	case "timestamptz":
		in, ok = schema.Of(schema.Timestamp), k == schema.Timestamp
	case structType:
		if ok = k == schema.Struct; ok {
			var fields []schema.Field
			fields, id.Parts, err = fit(t.Fields, to.Type.Parts, path+".")
			in = schema.StructOf(fields...)
		}
	case listType:
		if ok = k == schema.List; ok {
			id.Parts = make([]parquet.ID, 1)
			var of schema.Type
			of, id.Parts[0], err = fitType(t.Elem, &to.Type.Parts[0], path+"[]")
			in = schema.ListOf(of)
		}
	case mapType:
		if ok = k == schema.Map; ok {
			id.Parts = make([]parquet.ID, 2)
			var key, value schema.Type
			if key, id.Parts[0], err = fitType(t.Key, &to.Type.Parts[0], path+"{key}"); err == nil {
				value, id.Parts[1], err = fitType(t.Elem, &to.Type.Parts[1], path+"{}")
			}
			in = schema.MapOf(key, value)
		}
	default:
		id.Length = to.Type.fixedLength()
		in, ok = schema.Of(schema.Binary), id.Length > 0 && k.VarLen()
	}
	if !ok {
		return in, id, fmt.Errorf("column %q has type %s, but the table's column has type %s%s", path, sqltype.NameOf(*t), to.Type, typeHint(t, to.Type))
	}
	in.Nullable = !to.Required
	return in, id, err
}

// typeHint suggests how to make a column's type fit the type in the table. The result can be empty.
func typeHint(t *schema.Type, in typ) string {
	switch {
	case in.Name == "timestamptz":
		return ": use TIMESTAMP_LTZ in SQL, or timestamp in a pipeline file"
	case in.Name == "timestamp":
		return ": use TIMESTAMP in SQL, or datetime in a pipeline file"
	case promotes(in, t):
		return fmt.Sprintf(": promote the table's column to %s (the add_columns option does so for top-level columns), or cast the column in the query", typOf(newType(t, new(int))))
	}
	return ""
}
