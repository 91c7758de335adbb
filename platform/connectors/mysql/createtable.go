package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

var errNoTable = errors.New("table not found")

// createdTypes are the types of created columns. Nested values are stored as JSON.
var createdTypes = map[schema.Kind]string{
	schema.Bool: "BOOLEAN", schema.Int8: "TINYINT", schema.Int16: "SMALLINT", schema.Int32: "INT", schema.Int64: "BIGINT",
	schema.Float32: "FLOAT", schema.Float64: "DOUBLE", schema.Utf8: "LONGTEXT", schema.Binary: "LONGBLOB",
	schema.Date32: "DATE", schema.Timestamp: "DATETIME(6)", schema.DateTime: "DATETIME(6)", schema.Time: "TIME(6)",
}

// keyCharacters is the total length of the key columns. An InnoDB key has at most 3,072 bytes, and a character up to four.
const keyCharacters = 750

// createdType returns the type of a column. keyLength is its share of keyCharacters, or 0 if it is not part of the key.
func createdType(t *schema.Type, keyLength int) string {
	switch {
	case t.Kind == schema.Decimal:
		return fmt.Sprintf("DECIMAL(%d, %d)", t.Precision, t.Scale)
	case t.Kind == schema.Utf8 && keyLength > 0:
		return fmt.Sprintf("VARCHAR(%d)", keyLength)
	case t.Kind == schema.Binary && keyLength > 0:
		return fmt.Sprintf("VARBINARY(%d)", keyLength)
	case createdTypes[t.Kind] != "":
		return createdTypes[t.Kind]
	}
	return "JSON"
}

// describe looks up the sink's table, and creates it if it is missing and the options ask for that.
func (l *link) describe(ctx context.Context, c *conn) (*table, error) {
	t, err := l.cfg.Server.describe(ctx, c, l.cfg.Table)
	if !l.cfg.CreateTable || !errors.Is(err, errNoTable) {
		return t, err
	}
	statement, err := l.createStatement(ctx, c)
	if err != nil {
		return nil, err
	}
	if _, err := c.run(ctx, statement); err != nil {
		if c.broken {
			return nil, err
		}
		return nil, connector.Permanentf(err, "user %q cannot create table %s: %v; have an administrator run: %s", l.cfg.Server.User, l.cfg.Table, err, statement)
	}
	return l.cfg.Server.describe(ctx, c, l.cfg.Table)
}

func (l *link) createStatement(ctx context.Context, c *conn) (string, error) {
	name, err := l.cfg.Table.Quoted(quote)
	if err != nil {
		return "", err
	}
	// The other collations treat keys that differ in case or trailing spaces as equal.
	collations, err := c.all(ctx, "SELECT COLLATION_NAME FROM information_schema.COLLATIONS WHERE COLLATION_NAME IN ('utf8mb4_nopad_bin', 'utf8mb4_0900_bin')")
	if err != nil {
		return "", err
	}
	collation := "utf8mb4_bin"
	if len(collations) > 0 {
		collation = string(collations[0][0])
	}
	var columns []string
	for i := range l.cfg.Schema.Fields {
		f, keyLength := &l.cfg.Schema.Fields[i], 0
		if slices.Contains(l.cfg.Key, f.Name) {
			keyLength = keyCharacters / len(l.cfg.Key)
		}
		columns = append(columns, quote(f.Name)+" "+createdType(&f.Type, keyLength))
	}
	if len(l.cfg.Key) > 0 {
		columns = append(columns, "PRIMARY KEY ("+quoteAll(l.cfg.Key)+")")
	}
	return fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s) ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE %s", name, strings.Join(columns, ", "), collation), nil
}
