package pgwire

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	sqlquery "github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/service/query"
)

// maxCatalogRows limits the rows of a catalog table in one query, because they are held in memory.
const maxCatalogRows = 200_000

// about lazily loads the tables of a statement's namespace.
type about struct {
	*session
	statement *dialect.Statement
	types     map[string]string // of the columns of the statement's tables; nil until first use
	names     []string
	listed    bool
	stored    map[string]bool // see isStored; nil until it is first called
	described []*object       // see objects; nil until it is first called
	failure   error           // the first that made the rows of a catalog incomplete
}

func (a *about) world() *dialect.SessionValues {
	return &dialect.SessionValues{User: a.user, Database: a.namespace, Process: a.id, Setting: a.settings.get, Type: a.typeOf, Stored: a.isStored, Table: a.oidOf}
}

func (a *about) tables() []string {
	if !a.listed {
		a.names, a.listed = a.server.options.Queries.Tables(a.ctx, a.namespace), true
	}
	return a.names
}

// numberOf returns the stable OID of a table. OIDs below 16384 are reserved for the server.
func numberOf(table string) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(table)) // never fails
	return 16384 + h.Sum32()%(1<<30)
}

// typeOf returns the type of the named column in the statement's tables. The type is unknown if two tables have the
// column with different types.
func (a *about) typeOf(column string) string {
	if a.types == nil {
		a.types = map[string]string{}
		for _, t := range a.statement.Tables() {
			if c := relationOf(t); c != nil {
				for _, column := range c.columns {
					a.note(column.name, column.kind)
				}
				continue
			}
			for _, column := range a.columnsOf(t.Name) {
				a.note(column.GetName(), column.GetType())
			}
		}
	}
	return a.types[column]
}

// isStored implements dialect.SessionValues.Stored.
func (a *about) isStored(name string) bool {
	if a.stored == nil {
		a.stored = map[string]bool{}
		read := map[string]bool{}
		for _, t := range a.statement.Tables() {
			read[strings.ToLower(t.Name)] = true
		}
		for _, table := range a.tables() {
			if !read[strings.ToLower(table)] {
				continue
			}
			a.stored[table] = true
			for _, column := range a.columnsOf(table) {
				a.stored[column.GetName()] = true
			}
		}
	}
	return a.stored[name] || a.typeOf(name) != ""
}

func (a *about) note(column, kind string) {
	if was, twice := a.types[column]; twice && was != kind {
		kind = ""
	}
	a.types[column] = kind
}

// columnsOf returns the columns of a table, or nil if the table does not exist or its schema is not known yet.
func (a *about) columnsOf(table string) []*weirv1.QueryColumn {
	columns, err := a.server.options.Queries.Columns(a.ctx, a.namespace, table)
	if err != nil {
		return nil
	}
	return columns
}

// catalogColumn is a column of a table of the server's catalog, with its type in Weir's SQL.
type catalogColumn struct{ name, kind string }

// relation is the part of a pg_catalog or information_schema table that clients query.
type relation struct {
	columns []catalogColumn
	rows    func(a *about) [][]any
}

// columns parses "name TYPE, name TYPE".
func columns(s string) (out []catalogColumn) {
	for part := range strings.SplitSeq(s, ",") {
		name, kind, _ := strings.Cut(strings.TrimSpace(part), " ")
		out = append(out, catalogColumn{name, kind})
	}
	return out
}

// The PostgreSQL OIDs of the schemas and of the default tablespace.
const (
	systemSchema = 11
	publicSchema = 2200
	tablespace   = 1663
)

// relations contains the catalog tables by name. The names of tables in information_schema are qualified.
var relations = map[string]*relation{
	"pg_namespace": {columns("oid BIGINT, nspname STRING, nspowner BIGINT, nspacl STRING"), func(*about) [][]any {
		return [][]any{{publicSchema, "public", 10, nil}, {systemSchema, "pg_catalog", 10, nil}}
	}},
	"pg_class": {columns(`oid BIGINT, relname STRING, relnamespace BIGINT, relkind STRING, relowner BIGINT, relam BIGINT, relchecks INT, relnatts INT, relhasindex BOOLEAN, relhasrules BOOLEAN,
		relhastriggers BOOLEAN, relrowsecurity BOOLEAN, relforcerowsecurity BOOLEAN, relispartition BOOLEAN, relispopulated BOOLEAN, reltablespace BIGINT, reloftype BIGINT, reltoastrelid BIGINT,
		relpersistence STRING, relreplident STRING, reltuples DOUBLE, relpages INT, relacl STRING, reloptions ARRAY<STRING>, relpartbound STRING`), (*about).classRows},
	"pg_attribute": {columns(`attrelid BIGINT, attname STRING, atttypid BIGINT, attlen INT, atttypmod INT, attnum INT, attndims INT, attnotnull BOOLEAN, atthasdef BOOLEAN, attisdropped BOOLEAN,
		attislocal BOOLEAN, attcollation BIGINT, attidentity STRING, attgenerated STRING, attstorage STRING, attstattarget INT, attcompression STRING, attacl STRING, attoptions STRING, attfdwoptions STRING`), func(a *about) (rows [][]any) {
		add := func(oid uint32, at int, c *weirv1.QueryColumn, t dialect.Type, notNull bool) {
			rows = append(rows, []any{oid, c.GetName(), t.OID, t.Size, modifierOf(c.GetType(), t), at, 0, notNull, false, false, true, 0, "", "", storageOf(t), -1, "", nil, nil, nil})
		}
		a.eachColumn(func(o *object, at int, c *weirv1.QueryColumn, t dialect.Type) {
			add(o.oid, at, c, t, o.notNull(c.GetName()))
		})
		only, filtered := a.statement.OnlyTable()
		for _, x := range a.indexes() {
			if filtered && only != strconv.FormatUint(uint64(x.oid), 10) {
				continue
			}
			for i, number := range x.columnNumbers() {
				c := x.table.columns[number-1]
				add(x.oid, i+1, c, dialect.TypeOf(c.GetType()), false)
			}
		}
		return rows
	}},
	"pg_type": {columns("oid BIGINT, typname STRING, typnamespace BIGINT, typtype STRING, typcategory STRING, typlen INT, typelem BIGINT, typarray BIGINT, typrelid BIGINT, typbasetype BIGINT, typtypmod INT, typcollation BIGINT, typnotnull BOOLEAN, typdelim STRING, typinput STRING, typowner BIGINT, typndims INT, typdefault STRING, typisdefined BOOLEAN"), func(*about) (rows [][]any) {
		for _, t := range dialect.Types {
			input := t.Internal + "in"
			if t.Category == "A" {
				input = "array_in"
			}
			rows = append(rows, []any{t.OID, t.Internal, systemSchema, "b", t.Category, t.Size, elementOID(t.OID), dialect.ArrayOIDs[t.OID], 0, 0, -1, 0, false, ",", input, 10, 0, nil, true})
		}
		return rows
	}},
	"pg_am": {columns("oid BIGINT, amname STRING, amtype STRING"), func(*about) [][]any {
		return [][]any{{heapMethod, "heap", "t"}, {btreeMethod, "btree", "i"}}
	}},
	"pg_user": {columns("usename STRING, usesysid BIGINT, usesuper BOOLEAN"), func(a *about) [][]any { return [][]any{{a.user, 10, false}} }},
	"pg_roles": {columns("oid BIGINT, rolname STRING, rolsuper BOOLEAN, rolinherit BOOLEAN, rolcreaterole BOOLEAN, rolcreatedb BOOLEAN, rolcanlogin BOOLEAN, rolreplication BOOLEAN, rolbypassrls BOOLEAN, rolconnlimit INT, rolvaliduntil STRING"), func(a *about) [][]any {
		return [][]any{{10, a.user, false, true, false, false, true, false, false, -1, nil}}
	}},
	"pg_database": {columns("oid BIGINT, datname STRING, datdba BIGINT, encoding INT, datlocprovider STRING, datcollate STRING, datctype STRING, daticulocale STRING, datacl STRING, datallowconn BOOLEAN, datistemplate BOOLEAN, dattablespace BIGINT"), func(a *about) [][]any {
		return [][]any{{numberOf(a.namespace), a.namespace, 10, 6, "c", "C", "C", nil, nil, true, false, tablespace}}
	}},
	"pg_tablespace": {columns("oid BIGINT, spcname STRING, spcowner BIGINT, spcacl STRING, spcoptions STRING"), func(*about) [][]any {
		return [][]any{{tablespace, "pg_default", 10, nil, nil}}
	}},
	"pg_tables": {columns("schemaname STRING, tablename STRING, tableowner STRING, hasindexes BOOLEAN"), func(a *about) (rows [][]any) {
		for _, o := range a.objects() {
			if o.isTable() {
				rows = append(rows, []any{"public", o.Name, a.user, len(o.indexes) > 0})
			}
		}
		return rows
	}},
	"pg_get_keywords": {columns("word STRING, catcode STRING, catdesc STRING"), func(*about) (rows [][]any) {
		for _, category := range expr.PostgresKeywords {
			for _, word := range category.Words {
				rows = append(rows, []any{word, category.Code, category.Description})
			}
		}
		return rows
	}},
	"pg_settings": {columns("name STRING, setting STRING"), func(a *about) (rows [][]any) {
		for name, value := range a.settings {
			rows = append(rows, []any{name, value})
		}
		return rows
	}},
	"information_schema.schemata": {columns("catalog_name STRING, schema_name STRING, schema_owner STRING"), func(a *about) [][]any {
		return [][]any{{a.namespace, "public", a.user}}
	}},
	"information_schema.tables": {columns("table_catalog STRING, table_schema STRING, table_name STRING, table_type STRING, is_insertable_into STRING"), func(a *about) (rows [][]any) {
		for _, o := range a.objects() {
			kind := "BASE TABLE" // also for a materialized view, which PostgreSQL omits, so that all clients find it
			if o.Kind == sqlfile.KindView {
				kind = "VIEW"
			}
			rows = append(rows, []any{a.namespace, "public", o.Name, kind, "NO"})
		}
		return rows
	}},
	"information_schema.columns": {columns(`table_catalog STRING, table_schema STRING, table_name STRING, column_name STRING, ordinal_position INT, column_default STRING, is_nullable STRING, data_type STRING, udt_name STRING,
		udt_schema STRING, character_maximum_length INT, numeric_precision INT, numeric_scale INT, datetime_precision INT, is_identity STRING, is_generated STRING, is_updatable STRING`), func(a *about) (rows [][]any) {
		a.eachColumn(func(o *object, at int, c *weirv1.QueryColumn, t dialect.Type) {
			if t.Category == "A" {
				t.Name = "ARRAY"
			}
			nullable := "YES"
			if o.notNull(c.GetName()) {
				nullable = "NO"
			}
			row := []any{a.namespace, "public", o.Name, c.GetName(), at, nil, nullable, t.Name, t.Internal, "pg_catalog"}
			rows = append(rows, slices.Concat(row, sizesOf(c.GetType(), t), []any{"NO", "NEVER", "NO"}))
		})
		return rows
	}},
}

// relationOf returns the system catalog that a table name refers to, or nil.
func relationOf(t dialect.Table) *relation {
	empty := dialect.EmptyCatalog(t)
	if empty == nil {
		name := dialect.CatalogName(t)
		return cmp.Or(relations[name], keyRelations[name], viewRelations[name])
	}
	r := &relation{rows: func(*about) [][]any { return nil }}
	for _, column := range empty {
		name, kind, _ := strings.Cut(column, ":")
		r.columns = append(r.columns, catalogColumn{name, cmp.Or(kind, "STRING")})
	}
	return r
}

// eachColumn visits the columns of the table that the statement filters by, or of all tables.
func (a *about) eachColumn(visit func(o *object, at int, c *weirv1.QueryColumn, t dialect.Type)) {
	only, filtered := a.statement.OnlyTable()
	seen := 0
	for _, o := range a.objects() {
		if seen > maxCatalogRows || filtered && only != o.Name && only != strconv.FormatUint(uint64(o.oid), 10) {
			continue
		}
		for i, c := range o.loadColumns() {
			seen++
			visit(o, i+1, c, dialect.TypeOf(c.GetType()))
		}
	}
}

// catalog supplies the catalog tables that a statement reads, and returns the statements that define their names. The
// engine then runs the client's query like any other.
func (a *about) catalog() (views string, tables map[string]*query.Supplied, err error) {
	tables = map[string]*query.Supplied{}
	for _, t := range a.statement.Tables() {
		name := dialect.CatalogName(t)
		r, source := relationOf(t), "pg_catalog_"+strings.ReplaceAll(name, ".", "_")
		if r == nil || tables[source] != nil {
			continue
		}
		table := &query.Supplied{Rows: r.rows(a)}
		if len(table.Rows) > maxCatalogRows {
			return "", nil, &refusal{code: tooLarge, text: fmt.Sprintf("%s has more than %d rows, the limit for a catalog query", name, maxCatalogRows), hint: "filter by table name"}
		}
		for _, c := range r.columns {
			table.Fields = append(table.Fields, sqlquery.Field{Name: c.name, Type: catalogTypes[c.kind].Null()})
		}
		tables[source] = table
		views += fmt.Sprintf("CREATE VIEW `%s` AS SELECT * FROM %s; ", name, source)
	}
	return views, tables, a.failure
}

var catalogTypes = map[string]sqltype.Type{
	"STRING": sqltype.String(), "BOOLEAN": sqltype.Of(sqltype.Boolean), "INT": sqltype.Of(sqltype.Int), "BIGINT": sqltype.Of(sqltype.BigInt), "DOUBLE": sqltype.Of(sqltype.Double),
	"ARRAY<SMALLINT>": {Kind: sqltype.Array, Elem: new(sqltype.Of(sqltype.SmallInt).Null())}, "ARRAY<STRING>": {Kind: sqltype.Array, Elem: new(sqltype.String().Null())},
}
