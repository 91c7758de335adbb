package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// createdTypes are the types of created columns. Nested values that an array cannot hold are stored as jsonb.
var createdTypes = map[schema.Kind]string{
	schema.Bool: "boolean", schema.Int8: "smallint", schema.Int16: "smallint", schema.Int32: "integer", schema.Int64: "bigint",
	schema.Float32: "real", schema.Float64: "double precision", schema.Utf8: "text", schema.Binary: "bytea",
	schema.Date32: "date", schema.Timestamp: "timestamptz", schema.DateTime: "timestamp", schema.Time: "time",
}

func createdType(t *schema.Type) string {
	switch {
	case t.Kind == schema.Decimal:
		return fmt.Sprintf("numeric(%d, %d)", t.Precision, t.Scale)
	case createdTypes[t.Kind] != "":
		return createdTypes[t.Kind]
	case t.Kind == schema.List && (t.Elem.Kind == schema.Decimal || createdTypes[t.Elem.Kind] != ""):
		return createdType(t.Elem) + "[]"
	}
	return "jsonb"
}

// ForbidCreation implements database.SnapshotReader.
func (l *link) ForbidCreation() { l.cfg.CreateTable = false }

// describe looks up the sink's table, after creating it if the options ask for that.
func (l *link) describe(ctx context.Context, c *pgconn.PgConn) (*table, error) {
	if l.cfg.CreateTable {
		if err := l.createTable(ctx, c); err != nil {
			return nil, err
		}
	}
	return l.lookUp(ctx, c)
}

func (l *link) lookUp(ctx context.Context, c *pgconn.PgConn) (*table, error) {
	t, err := l.cfg.Server.describe(ctx, c, l.cfg.Table)
	if err != nil {
		return nil, err
	}
	return t, l.pin.observe(t)
}

func (l *link) createTable(ctx context.Context, c *pgconn.PgConn) error {
	name, err := l.cfg.Table.Quoted(quote)
	if err != nil {
		return err
	}
	var columns []string
	for i := range l.cfg.Schema.Fields {
		f := &l.cfg.Schema.Fields[i]
		columns = append(columns, quote(f.Name)+" "+createdType(&f.Type))
	}
	if len(l.cfg.Key) > 0 {
		columns = append(columns, "PRIMARY KEY ("+quoteAll(l.cfg.Key)+")")
	}
	definition := "(" + strings.Join(columns, ", ") + ")"
	denied, err := createIfMissing(ctx, c, name, definition)
	if denied {
		return connector.Permanentf(err, "user %q cannot create table %s; have an administrator run: CREATE TABLE %s %s", l.cfg.Server.User, l.cfg.Table, name, definition)
	}
	return l.cfg.Server.explain(err)
}

// createIfMissing creates a table unless it exists, and reports whether the user lacks the privilege or the schema.
func createIfMissing(ctx context.Context, c *pgconn.PgConn, name, definition string) (denied bool, err error) {
	rows, err := query(ctx, c, "SELECT to_regclass($1) IS NULL", name)
	if err != nil || string(rows[0][0]) != "t" {
		return false, err
	}
	_, err = query(ctx, c, "CREATE TABLE IF NOT EXISTS "+name+" "+definition)
	switch codeOf(err) {
	case alreadyThere, "23505": // another task was first
		return false, nil
	case noRight, "3F000":
		return true, err
	}
	return false, err
}
