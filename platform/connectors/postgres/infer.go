package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/collation"
	"github.com/weirstream/weir/platform/record/connector"
)

const numericOID = 1700

// inferredKinds maps type OIDs to column types. Types that are not listed are read as strings.
var inferredKinds = map[uint32]schema.Kind{
	16: schema.Bool, 21: schema.Int16, 23: schema.Int32, 20: schema.Int64, 700: schema.Float32, 701: schema.Float64,
	byteaOID: schema.Binary, dateOID: schema.Date32, timeOID: schema.Time, timestampOID: schema.DateTime, timestamptz: schema.Timestamp,
}

// unconstrainedNumeric is the type of a numeric without a precision, as in Flink.
var unconstrainedNumeric = schema.DecimalOf(schema.MaxPrecision, 18)

// describer returns the Describe function of a source with the given options.
func describer(spec connector.Spec) func(context.Context, connector.Env, connector.Values) (connector.Description, error) {
	return func(ctx context.Context, env connector.Env, v connector.Values) (connector.Description, error) {
		server, err := serverOf(spec, v)
		if err != nil {
			return connector.Description{}, err
		}
		server.Use(env)
		d, err := server.infer(ctx, tableOf(v))
		if spec.Has("start") { // only a CDC source outlives changes to the table
			database.ProtectFloats(&d, v)
		}
		return d, err
	}
}

// infer returns the columns and the key of a table. Only key columns are NOT NULL, because dropping that constraint
// is a compatible schema change.
func (s *Server) infer(ctx context.Context, name Name) (d connector.Description, err error) {
	c, err := s.connect(ctx, nil)
	if err != nil {
		return d, err
	}
	defer hangUp(c)
	t, err := s.describe(ctx, c, name)
	if err != nil {
		return d, err
	}
	key := t.keyNumbers()
	fields := make([]schema.Field, len(t.columns))
	d.NativeTypes = map[string]string{}
	for i := range t.columns {
		column := &t.columns[i]
		fields[i] = schema.Field{Name: column.name, Type: inferType(column.kind, column)}
		if name := column.nativeType(); name != "" {
			d.NativeTypes[column.name] = name
		}
		unique := slices.ContainsFunc(t.unique, func(x index) bool { return slices.Contains(x.columns, column.number) })
		if (column.anyScale || database.IsTemporal(fields[i].Type)) && !unique && !database.InForeignKey(t.references, column.name, quote(column.name)) {
			d.ExactAsText = append(d.ExactAsText, column.name)
		}
		if slices.Contains(key, column.number) {
			d.Key, fields[i].Type.Nullable = append(d.Key, column.name), false
		}
	}
	d.Columns, err = schema.New(fields...)
	return d, err
}

// keyNumbers returns the columns of the replica identity, or else of the primary key.
func (t *table) keyNumbers() (key []int) {
	for _, x := range t.unique {
		if x.identity && t.identity == 'i' || x.primary && key == nil {
			key = x.columns
		}
	}
	return key
}

func inferType(k *kind, c *column) schema.Type {
	if kind, ok := inferredKinds[k.oid]; ok {
		return schema.Of(kind).Null()
	}
	switch {
	case k.elem != nil && k.name != "int2vector" && k.name != "oidvector": // these are not written as arrays
		t := inferType(k.elem, c)
		for range max(c.dimensions, 1) {
			t = schema.ListOf(t).Null()
		}
		return t
	case k.oid != numericOID:
		return schema.Of(schema.Utf8).Null()
	case c.modifier < 0:
		return unconstrainedNumeric.Null()
	}
	// The modifier holds the precision and an 11-bit signed scale, after a header of 4.
	precision, scale := (c.modifier-4)>>16, ((c.modifier-4)&0x7ff^0x400)-0x400
	return database.DecimalType(max(precision, precision-scale, scale), max(scale, 0))
}

// textTypes compare like their text, or have no comparison of their own.
var textTypes = []string{"text", "character varying", "name", `"char"`, "json", "xml"}

// nativeType returns the column's entry in connector.Description.NativeTypes, or an empty string.
func (c *column) nativeType() string {
	k := c.kind
	if inferType(k, c).Kind == schema.List {
		k = k.elem
	}
	switch {
	case inferType(k, c).Kind != schema.Utf8:
	case k.category == 'E':
		return "enum " + collation.OfEnum(c.labels)
	case k.oid == bpcharOID && c.modifier >= 0:
		return fmt.Sprintf("char(%d)", c.modifier-4)
	case !slices.Contains(textTypes, k.name):
		return k.name
	case c.looseEquality:
		return "text COLLATE (nondeterministic)"
	}
	return ""
}

// nativeType is the argument of cdc.Collations.Check.
func (t *table) nativeType(name string) (_ string, exists bool) {
	at := slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
	if at < 0 {
		return "", false
	}
	return t.columns[at].nativeType(), true
}
