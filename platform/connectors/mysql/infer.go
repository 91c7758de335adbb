package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/collation"
	"github.com/weirstream/weir/platform/record/connector"
)

// inferredKinds maps type names to column types. An unsigned integer has the next wider type.
var inferredKinds = map[string]schema.Kind{
	"tinyint": schema.Int8, "smallint": schema.Int16, "mediumint": schema.Int32, "int": schema.Int32, "bigint": schema.Int64,
	"tinyint unsigned": schema.Int16, "smallint unsigned": schema.Int32, "mediumint unsigned": schema.Int32, "int unsigned": schema.Int64,
	"year": schema.Int32, "float": schema.Float32, "double": schema.Float64,
	"date": schema.Date32, "time": schema.Time, "datetime": schema.DateTime, "timestamp": schema.Timestamp,
}

// uint64Digits is the precision that holds BIGINT UNSIGNED and BIT(64).
const uint64Digits = 20

// describer returns the Describe function of a source with the given options.
func describer(spec connector.Spec) func(context.Context, connector.Env, connector.Values) (connector.Description, error) {
	return func(ctx context.Context, env connector.Env, v connector.Values) (connector.Description, error) {
		server, err := serverOf(spec, v)
		if err != nil {
			return connector.Description{}, err
		}
		server.Use(env)
		d, err := server.infer(ctx, Name(v.Text("table")))
		if spec.Has("start") { // only a CDC source outlives changes to the table
			database.ProtectFloats(&d, v, schema.Bool)
		}
		return d, err
	}
}

// infer returns the columns and the key of a table. Only key columns are NOT NULL, because dropping that constraint
// is a compatible schema change.
func (s *Server) infer(ctx context.Context, name Name) (d connector.Description, err error) {
	c, err := s.connect(ctx)
	if err != nil {
		return d, err
	}
	defer c.hangUp()
	t, err := s.describe(ctx, c, name)
	if err != nil {
		return d, err
	}
	d.Key, d.NativeTypes = t.identifyingColumns(), map[string]string{}
	fields := make([]schema.Field, len(t.columns))
	for i := range t.columns {
		column := &t.columns[i]
		fields[i] = schema.Field{Name: column.name, Type: column.inferType()}
		fields[i].Type.Nullable = !slices.Contains(d.Key, column.name)
		unique := slices.ContainsFunc(t.unique, func(x index) bool { return hasName(x.columns, column.name) })
		if database.IsTemporal(fields[i].Type) && !unique && !database.InForeignKey(t.references, column.name, quote(column.name)) {
			d.ExactAsText = append(d.ExactAsText, column.name)
		}
		if name := column.nativeType(); name != "" {
			d.NativeTypes[column.name] = name
		}
	}
	d.Columns, err = schema.New(fields...)
	return d, err
}

// nativeType returns the column's entry in connector.Description.NativeTypes, or an empty string.
func (c *column) nativeType() string {
	switch {
	case c.inferType().Kind != schema.Utf8:
	case c.kind == "uuid": // unlike PostgreSQL's, it does not sort like its text
		return "uuid (MariaDB)"
	case c.kind == "decimal", c.kind == "json", c.class == shapes, mariaTypeBytes[c.kind] > 0:
		return c.kind
	case c.kind == "enum": // an invalid value is empty, and sorts first
		return "enum " + collation.OfEnum(append([]string{""}, labels(c.full)...)) + " COLLATE " + collation.Describe(c.collation)
	case c.collation != "":
		return c.kind + " COLLATE " + collation.Describe(c.collation)
	}
	return ""
}

// nativeType is the argument of cdc.Collations.Check.
func (t *table) nativeType(name string) (_ string, exists bool) {
	if c := t.column(name); c != nil {
		return c.nativeType(), true
	}
	return "", false
}

func (c *column) inferType() schema.Type {
	name := c.kind
	if strings.HasSuffix(name, "int") && strings.Contains(c.full, "unsigned") {
		name += " unsigned"
	}
	if kind, ok := inferredKinds[name]; ok {
		return schema.Of(kind)
	}
	var precision, scale int
	if _, err := fmt.Sscanf(c.full, "decimal(%d,%d)", &precision, &scale); err == nil {
		return database.DecimalType(precision, scale)
	}
	switch {
	case c.full == "bit(1)":
		return schema.Of(schema.Bool)
	case name == "bit", name == "bigint unsigned":
		return schema.DecimalOf(uint64Digits, 0)
	case c.class == bytesOf:
		return schema.Of(schema.Binary)
	}
	return schema.Of(schema.Utf8)
}
