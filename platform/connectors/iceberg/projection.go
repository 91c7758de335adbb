package iceberg

import (
	"fmt"
	"slices"
	"strings"

	apache "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/parquet"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// kinds maps the primitive types of Iceberg, except for decimal and fixed, to those of columns.
var kinds = map[string]schema.Kind{
	"boolean": schema.Bool, "int": schema.Int32, "long": schema.Int64, "float": schema.Float32, "double": schema.Float64, "string": schema.Utf8, uuidType: schema.Utf8,
	"binary": schema.Binary, "date": schema.Date32, "time": schema.Time, "timestamp": schema.DateTime, "timestamptz": schema.Timestamp,
}

// fieldsOf returns fields that hold all values of a table's columns.
func fieldsOf(columns []column) ([]schema.Field, error) {
	fields := make([]schema.Field, len(columns))
	for i, c := range columns {
		parts, err := fieldsOf(c.Type.Parts)
		if err != nil {
			return nil, err
		}
		var t schema.Type
		switch kind, primitive := kinds[c.Type.Name]; {
		case primitive:
			t = schema.Of(kind)
		case c.Type.fixedLength() > 0:
			t = schema.Of(schema.Binary)
		case c.Type.Name == decimalType:
			t = schema.DecimalOf(c.Type.Precision, c.Type.Scale)
		case c.Type.Name == structType:
			t = schema.StructOf(parts...)
		case c.Type.Name == listType && len(parts) == 1:
			t = schema.ListOf(parts[0].Type)
		case c.Type.Name == mapType && len(parts) == 2:
			t = schema.MapOf(parts[0].Type, parts[1].Type)
		default:
			return nil, fmt.Errorf("column %q has type %s, which is not supported", c.Name, c.Type)
		}
		t.Nullable = !c.Required
		fields[i] = schema.Field{Name: c.Name, Type: t}
	}
	return fields, nil
}

// projectionOf returns the projection of all given columns.
func projectionOf(columns []column) (p projection, err error) {
	fields, err := fieldsOf(columns)
	if err == nil {
		p.rows, err = schema.New(fields...)
	}
	if err == nil {
		p.ids, err = fieldIDs(fields, columns, "")
	}
	if err != nil {
		return p, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	return p, nil
}

// fieldIDs looks up fields by name among the columns of a table.
func fieldIDs(fields []schema.Field, of []column, path string) ([]parquet.ID, error) {
	ids := make([]parquet.ID, len(fields))
	for i, f := range fields {
		c := columnNamed(of, f.Name)
		if c == nil {
			return nil, missingColumn(of, path, f.Name)
		}
		if c.Type.unsupported() {
			return nil, fmt.Errorf("column %q has type %s, which is not supported; declare only the other columns", path+f.Name, c.Type)
		}
		parts := partsOf(&f.Type, c.Type)
		if parts == nil && c.Type.Parts != nil {
			return nil, fmt.Errorf("column %q has type %s, but the table's column has type %s", path+f.Name, sqltype.NameOf(f.Type), c.Type)
		}
		var err error
		ids[i].Number = c.ID
		if c.HasDefault {
			ids[i].Missing = fmt.Errorf("the file lacks column %q, which has an initial default; default values are not supported, so rewrite the file with another engine", path+f.Name)
		}
		if ids[i].Parts, err = fieldIDs(parts, c.Type.Parts, path+f.Name+"."); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

// requirePartitionColumns returns a projection that rejects a data file without the column of an identity partition field.
// The column's value is then that of the partition, not null.
func (p projection) requirePartitionColumns(m *metadata, f apache.DataFile) (projection, error) {
	spec, err := m.spec(int(f.SpecID()))
	p.ids = slices.Clone(p.ids)
	for _, field := range spec {
		i := slices.IndexFunc(p.ids, func(id parquet.ID) bool { return id.Number == field.SourceID() })
		if i >= 0 && field.Transform.String() == identity && f.Partition()[field.FieldID] != nil {
			p.ids[i].Missing = fmt.Errorf("the file lacks the partition column %q; values that exist only in the partition are not supported, so rewrite the file with another engine", p.rows.Fields[i].Name)
		}
	}
	return p, err
}

// collectFieldIDs adds the IDs of fields and of their parts to a map, by path. The table must have all of them.
func collectFieldIDs(fields []schema.Field, of []column, path string, ids map[string]int) {
	for _, f := range fields {
		c := columnNamed(of, f.Name)
		ids[path+f.Name] = c.ID
		collectFieldIDs(partsOf(&f.Type, c.Type), c.Type.Parts, path+f.Name+".", ids)
	}
}

// partsOf returns the fields inside a nested type under Iceberg's names, or nil if the table has another kind of type.
func partsOf(t *schema.Type, in typ) []schema.Field {
	switch {
	case t.Kind == schema.List && in.Name == listType:
		return []schema.Field{{Name: "element", Type: *t.Elem}}
	case t.Kind == schema.Map && in.Name == mapType:
		return []schema.Field{{Name: "key", Type: *t.Key}, {Name: "value", Type: *t.Elem}}
	case t.Kind == schema.Struct && in.Name == structType:
		return t.Fields
	}
	return nil
}

// columnNamed returns the column with a name, or nil.
func columnNamed(columns []column, name string) *column {
	if i := slices.IndexFunc(columns, func(c column) bool { return c.Name == name }); i >= 0 {
		return &columns[i]
	}
	return nil
}

func missingColumn(columns []column, path, name string) error {
	var have []string
	for _, c := range columns {
		have = append(have, c.Name)
	}
	if near := connector.Nearest(name, have); near != "" {
		return fmt.Errorf("the table has no column %q: did you mean %q?", path+name, near)
	}
	if path != "" {
		return fmt.Errorf("the table has no column %q (the fields of %s are %s)", path+name, strings.TrimSuffix(path, "."), strings.Join(have, ", "))
	}
	return fmt.Errorf("the table has no column %q (its columns are %s)", path+name, strings.Join(have, ", "))
}
