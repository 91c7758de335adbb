package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Name is a table name, optionally qualified with its database.
type Name = database.Name

// quote returns name as a quoted SQL identifier.
func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func quoteAll(names []string) string { return database.QuoteAll(names, quote) }

// hasName reports whether a list contains a column name, which the server compares without regard to case.
func hasName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
}

// text returns s as a string literal.
func text(s string) string {
	return string(quoted(nil, func(dst []byte) []byte { return append(dst, s...) }))
}

// class is the category of a type's values.
type class uint8

const (
	texts class = iota
	numbers
	truths // BIT, a number that is written as bytes
	floats // FLOAT, which is written with few digits
	bytesOf
	dates
	moments // DATETIME, TIMESTAMP
	clocks
	shapes
)

// classes maps the types that are not read and written as strings to their class.
var classes = map[string]class{
	"tinyint": numbers, "smallint": numbers, "mediumint": numbers, "int": numbers, "bigint": numbers, "year": numbers, "decimal": numbers, "double": numbers, "float": floats, "bit": truths,
	"binary": bytesOf, "varbinary": bytesOf, "tinyblob": bytesOf, "blob": bytesOf, "mediumblob": bytesOf, "longblob": bytesOf, "vector": bytesOf,
	"date": dates, "datetime": moments, "timestamp": moments, "time": clocks,
	"geometry": shapes, "point": shapes, "linestring": shapes, "polygon": shapes, "multipoint": shapes, "multilinestring": shapes, "multipolygon": shapes, "geometrycollection": shapes, "geomcollection": shapes,
}

// column is a column of a table.
type column struct {
	collation string // of a string

	name    string
	kind    string // int, varchar, …
	full    string // int(10) unsigned, enum('a','b'), …
	class   class
	needed  bool // it is NOT NULL and has no default
	made    bool // the database generates its values
	virtual bool // its values are generated on each read
	null    bool // it may be NULL
	auto    bool // AUTO_INCREMENT
	chars   string
	formula string         // the expression of a generated column
	zone    *time.Location // of a TIMESTAMP; see TimeZoneField
}

// fits reports whether values can be converted between the column and a Weir type.
func (c *column) fits(t *schema.Type) bool {
	switch {
	case t.Kind == schema.Utf8:
		return true
	case t.Kind == schema.Binary:
		return c.class == bytesOf || c.class == texts || c.class == shapes
	case t.Kind == schema.Bool:
		return c.class == numbers || c.class == truths
	case t.Kind.Integer(), t.Kind == schema.Float32, t.Kind == schema.Float64, t.Kind == schema.Decimal:
		return c.class == numbers || c.class == truths || c.class == floats
	case t.Kind == schema.Date32:
		return c.class == dates
	case t.Kind == schema.Timestamp, t.Kind == schema.DateTime:
		return c.class == moments
	case t.Kind == schema.Time:
		return c.class == clocks
	}
	return c.class == texts // as JSON
}

// read returns the SELECT expression whose text contains the column's complete value.
func (c *column) read() string {
	switch c.class {
	case floats:
		return quote(c.name) + " * 1e0" // an addition would turn -0 into 0
	case truths:
		return quote(c.name) + " + 0"
	case shapes:
		return "ST_AsText(" + quote(c.name) + ")"
	}
	return quote(c.name)
}

// index is a unique index.
type index struct {
	name    string
	columns []string
	whole   bool // no column is indexed by a prefix only
}

// table is a table as the server describes it.
type table struct {
	schema, bare string
	name         string // quoted
	view         bool
	versioned    bool // WITH SYSTEM VERSIONING in MariaDB
	foldsCase    bool // the server ignores the case of its name
	atomic       bool // it supports transactions
	engine       string
	charset      string // the default for new columns
	rows         int64  // an estimate
	columns      []column
	unique       []index
	references   []database.ForeignKey
	zone         *time.Location // see TimeZoneField
}

// describe looks up a table.
func (s *Server) describe(ctx context.Context, c *conn, name Name) (*table, error) {
	named, err := s.named(name)
	if err != nil {
		return nil, connector.Permanentf(err, "%v", err)
	}
	rows, err := c.all(ctx, named.tableQuery())
	if err != nil {
		return nil, s.explain(err)
	}
	if len(rows) == 0 {
		return nil, connector.Permanentf(errNoTable, "table %[2]s does not exist in database %[3]q at %[4]s, or user %[1]q has no access to it", s.User, name, named.schema, s.Address())
	}
	r := rows[0]
	t := &table{zone: s.Zone, schema: string(r[0]), bare: string(r[1]), view: strings.Contains(string(r[2]), "VIEW"), engine: string(r[3]), atomic: string(r[5]) == "YES"}
	t.versioned, t.foldsCase = string(r[2]) == "SYSTEM VERSIONED", string(r[6]) != "0"
	t.charset, _, _ = strings.Cut(string(r[7]), "_")
	t.name = quote(t.schema) + "." + quote(t.bare)
	t.rows, _ = strconv.ParseInt(string(r[4]), 10, 64)
	if t.columns, err = t.readColumns(ctx, c); err != nil {
		return nil, s.explain(err)
	}
	if t.references, err = t.readForeignKeys(ctx, c); err != nil {
		return nil, s.explain(err)
	}
	if err := t.readUniqueIndexes(ctx, c); err != nil {
		return nil, s.explain(err)
	}
	return t, nil
}

func (t *table) where() string {
	return " WHERE TABLE_SCHEMA = " + text(t.schema) + " AND TABLE_NAME = " + text(t.bare)
}

func (t *table) readColumns(ctx context.Context, c *conn) (columns []column, _ error) {
	rows, err := c.all(ctx, t.columnsQuery())
	if err != nil {
		return nil, err
	}
	for _, v := range rows {
		c := column{name: string(v[0]), kind: string(v[1]), full: string(v[2]), null: string(v[3]) == "YES", made: len(v[5]) > 0, formula: string(v[5]), chars: string(v[6]), virtual: string(v[7]) == "1", auto: string(v[8]) == "1", collation: string(v[9])}
		c.class, c.needed = classes[c.kind], !c.null && !c.made && string(v[4]) == "1"
		if c.kind == "timestamp" {
			c.zone = t.zone
		}
		columns = append(columns, c)
	}
	return columns, nil
}

func (t *table) readUniqueIndexes(ctx context.Context, c *conn) error {
	rows, err := c.all(ctx, t.indexesQuery())
	if err != nil {
		return err
	}
	t.unique = nil
	for _, v := range rows {
		if n := len(t.unique); n == 0 || t.unique[n-1].name != string(v[0]) {
			t.unique = append(t.unique, index{name: string(v[0]), whole: true})
		}
		x := &t.unique[len(t.unique)-1]
		x.columns, x.whole = append(x.columns, string(v[1])), x.whole && string(v[2]) == "1"
	}
	return nil
}

func (t *table) names() []string {
	names := make([]string, len(t.columns))
	for i, c := range t.columns {
		names[i] = c.name
	}
	return names
}

func (t *table) column(name string) *column {
	at := slices.IndexFunc(t.columns, func(c column) bool { return strings.EqualFold(c.name, name) }) // column names ignore case
	if at < 0 {
		return nil
	}
	return &t.columns[at]
}

// find returns the column for a field, if its type is compatible.
func (t *table) find(f *schema.Field) (*column, error) {
	c := t.column(f.Name)
	if c == nil {
		return nil, database.NoColumn(t.name, f.Name, t.names())
	}
	if !c.fits(&f.Type) {
		return nil, connector.Permanentf(nil, "column %s has type %s in table %s, which is incompatible with the pipeline's type %s", f.Name, c.full, t.name, sqltype.NameOf(f.Type))
	}
	return c.as(f.Type.Kind), nil
}

// as returns the column for values of a kind. As bytes, a spatial value has the server's format: an SRID followed by WKB.
func (c *column) as(kind schema.Kind) *column {
	if c.class != shapes || kind != schema.Binary {
		return c
	}
	binary := *c
	binary.class = bytesOf
	return &binary
}

// keeps reports whether the index makes exactly these columns unique.
func (x *index) keeps(key []string) bool {
	if !x.whole || len(x.columns) != len(key) {
		return false
	}
	for _, name := range key {
		if !hasName(x.columns, name) {
			return false
		}
	}
	return true
}

// keyed reports whether any index makes exactly these columns unique.
func (t *table) keyed(key []string) bool {
	return slices.ContainsFunc(t.unique, func(x index) bool { return x.keeps(key) })
}

// identifyingColumns returns the primary key, or else the first unique index without nullable columns, or nil.
func (t *table) identifyingColumns() []string {
	for _, x := range t.unique {
		if x.whole && !slices.ContainsFunc(x.columns, func(name string) bool { return t.column(name).null }) {
			return x.columns
		}
	}
	return nil
}

// place is a column by which a scan can be ordered.
type place struct {
	sql   string
	class class
}

// order returns the scan order of the table: the first columns that uniquely identify its rows, or else the given key.
func (t *table) order(key []string) ([]place, error) {
	if own := t.identifyingColumns(); own != nil {
		key = own
	}
	if len(key) == 0 {
		return nil, connector.Permanentf(nil, "%s has no primary key, so it cannot be scanned in key order; specify columns that uniquely identify a row (key: in a pipeline file, "+
			"PRIMARY KEY (…) NOT ENFORCED in SQL)", t.name)
	}
	places := make([]place, len(key))
	for i, name := range key {
		c := t.column(name)
		if c == nil {
			return nil, database.NoColumn(t.name, name, t.names())
		}
		places[i] = place{quote(c.name), c.class}
		switch c.kind {
		case "enum", "set": // sorted in the order of their declaration
			places[i] = place{quote(c.name) + " + 0", numbers}
		case "double": // a position requires the stored value; see fixedScale
			places[i].class = floats
		}
	}
	return places, nil
}

// read returns the SELECT expression whose value a position can store.
func (p place) read() string {
	switch p.class {
	case bytesOf:
		return "HEX(" + p.sql + ")"
	case floats:
		return p.sql + " + 0e0"
	case truths:
		return p.sql + " + 0"
	}
	return p.sql
}

// literal returns the SQL literal for a value that was selected with read.
func (p place) literal(value string) string {
	switch p.class {
	case numbers, truths, floats:
		return string(number(nil, []byte(value)))
	case bytesOf:
		return "UNHEX(" + text(value) + ")"
	}
	return text(value)
}

// grant returns the statement that grants the user privileges on a table.
func (s *Server) grant(rights string, t *table) string {
	return fmt.Sprintf("GRANT %s ON %s TO %s", rights, t.name, text(s.User))
}
