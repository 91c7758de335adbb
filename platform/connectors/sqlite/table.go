package sqlite

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// quote returns name as a quoted SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// rowid is an alias for a row's ID, unless a column has that name.
const rowid = "_rowid_"

// table is a table as the file describes it.
type table struct {
	name    string
	columns []string
	needed  []string   // NOT NULL columns without a default
	key     []string   // the primary key
	unique  [][]string // the columns of each unique key
	rows    bool       // its rows have rowids
	// rollsBack is set if a constraint is declared with ON CONFLICT ROLLBACK.
	rollsBack  bool
	collated   []string            // the columns that a unique index does not compare by bytes
	affinities map[string]affinity // by lowercase column name
}

func (t *table) affinity(column string) affinity { return t.affinities[strings.ToLower(column)] }

var rollbackClause = lazyregexp.New(`(?i)\bON\s+CONFLICT\s+ROLLBACK\b`)

// describe looks up a table. It returns nil if the table does not exist.
func (c *conn) describe(name string) (*table, error) {
	about, err := c.all("SELECT name, type, wr, (SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = t.name), strict FROM pragma_table_list AS t "+
		"WHERE schema = 'main' AND lower(name) = lower(?1)", name)
	if err != nil || len(about) == 0 {
		return nil, err
	}
	t := &table{name: about[0][0], rows: about[0][1] == "table" && about[0][2] == "0", rollsBack: rollbackClause.MatchString(about[0][3])}
	columns, err := c.all(`SELECT name, pk, "notnull" AND dflt_value IS NULL AND (pk = 0 OR upper(type) <> 'INTEGER'), type FROM pragma_table_xinfo(?1) WHERE hidden <> 1 ORDER BY cid`, t.name)
	if err != nil {
		return nil, err
	}
	for at := 1; at <= len(columns); at++ { // pk is a column's position in the primary key
		for _, row := range columns {
			if row[1] == strconv.Itoa(at) {
				t.key = append(t.key, row[0])
			}
		}
	}
	t.affinities = map[string]affinity{}
	for _, row := range columns {
		t.affinities[strings.ToLower(row[0])] = affinityOf(row[3], about[0][4] == "1")
		if t.columns = append(t.columns, row[0]); row[2] == "1" {
			t.needed = append(t.needed, row[0])
		}
	}
	if len(t.key) > 0 {
		t.unique = append(t.unique, t.key)
	}
	indexes, err := c.all(`SELECT l.name, i.name, i.coll FROM pragma_index_list(?1) AS l, pragma_index_xinfo(l.name) AS i WHERE l."unique" AND i."key" AND NOT l.partial ORDER BY l.seq, i.seqno`, t.name)
	last := ""
	for _, row := range indexes {
		if row[0] != last {
			t.unique, last = append(t.unique, nil), row[0]
		}
		n := len(t.unique) - 1
		if t.unique[n] = append(t.unique[n], row[1]); !same(row[2], "BINARY") {
			t.collated = append(t.collated, row[1])
		}
	}
	return t, err
}

func same(a, b string) bool { return strings.EqualFold(a, b) }

func has(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return same(n, name) })
}

// keyed reports whether exactly these columns form a unique key.
func (t *table) keyed(key []string) bool {
	return slices.ContainsFunc(t.unique, func(columns []string) bool {
		return len(columns) == len(key) && !slices.ContainsFunc(key, func(name string) bool { return !has(columns, name) })
	})
}

// check verifies that a table has the columns of a schema.
func (t *table) check(rows *schema.Schema) error {
	for _, name := range rows.Names() {
		if !has(t.columns, name) {
			return database.NoColumn(t.name, name, t.columns)
		}
	}
	return nil
}

// creation returns the CREATE TABLE statement for a schema.
func creation(name string, rows *schema.Schema, key []string) string {
	columns := make([]string, len(rows.Fields))
	for i := range rows.Fields {
		columns[i] = quote(rows.Fields[i].Name) + " " + kindOf(&rows.Fields[i].Type)
	}
	if len(key) > 0 {
		columns = append(columns, "PRIMARY KEY ("+database.QuoteAll(key, quote)+")")
	}
	return "CREATE TABLE IF NOT EXISTS " + quote(name) + " (" + strings.Join(columns, ", ") + ")"
}

func kindOf(t *schema.Type) string {
	switch {
	case t.Kind.Integer(), t.Kind == schema.Bool:
		return "INTEGER"
	case t.Kind == schema.Float32, t.Kind == schema.Float64:
		return "REAL"
	case t.Kind == schema.Binary:
		return "BLOB"
	}
	return "TEXT"
}
