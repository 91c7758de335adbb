package boundaries

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/ncruces/go-sqlite3"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// database is a connection through a database's own driver.
type database struct {
	endpoint
	// run executes a statement, and returns the text of its rows, with nil for NULL.
	run func(statement string, args ...any) [][]*string

	placeholders string // for two arguments
	typeName     func(model.Type) string
	argument     func(model.Type, model.Value) any
	// output returns the expression that prints a column, and parse converts its text.
	output func(t model.Type, column string) string
	parse  func(model.Type, string) model.Value
}

func (db database) store(tb *table) store {
	name := uniqueName()
	columns := func(format func(t model.Type, column string) string) string {
		return strings.Join(mapSlice(tb.outside, func(i int, t model.Type) string { return format(t, columnName(i)) }), ", ")
	}
	return store{
		endpoint: db.with(options{"table": name, "create_table": "true"}),
		run:      db.run,
		create: func() {
			db.run(fmt.Sprintf("CREATE TABLE %s (%s, PRIMARY KEY (c0))", name, columns(func(t model.Type, c string) string { return c + " " + db.typeName(t) })))
		},
		fill: func() {
			db.run("BEGIN")
			for id, row := range tb.rows {
				var v any
				if column := tb.column[id]; row[column] != nil {
					v = db.argument(tb.outside[column], row[column])
				}
				db.run(fmt.Sprintf("INSERT INTO %s (c0, c%d) VALUES (%s)", name, tb.column[id], db.placeholders), strconv.Itoa(id), v)
			}
			db.run("COMMIT")
		},
		rows: func() []model.Row {
			return mapSlice(db.run("SELECT "+columns(db.output)+" FROM "+name), func(_ int, texts []*string) model.Row { return db.parseRow(tb.outside, texts) })
		},
	}
}

func (db database) parseRow(types []model.Type, texts []*string) model.Row {
	return mapSlice(texts, func(i int, text *string) model.Value {
		if text == nil {
			return nil
		}
		return db.parse(types[i], *text)
	})
}

func postgresTable(t *testing.T, g sample.Generator, tb *table) store {
	return postgres(t, g).store(tb)
}
func mysqlTable(t *testing.T, _ sample.Generator, tb *table) store  { return mysql(t).store(tb) }
func sqliteTable(t *testing.T, _ sample.Generator, tb *table) store { return sqlite(t).store(tb) }

func withExactFloats(open newStore) newStore {
	return func(t *testing.T, g sample.Generator, tb *table) store {
		s := open(t, g, tb)
		s.endpoint = s.with(options{"exact_floats": "true"})
		return s
	}
}

// isJSONB reports whether PostgreSQL has no array type for a nested type.
func isJSONB(t model.Type) bool {
	return sample.IsNested(t) && (!t.Is(model.Array) || sample.IsNested(t.Fields[0]))
}

var createRole sync.Once

// postgres connects to the shared server. Weir logs in as a role whose settings change the text of values.
func postgres(t *testing.T, g sample.Generator) database {
	server, role := postgrestest.Shared(t), "weir"
	conn := must(pgconn.Connect(t.Context(), fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable&TimeZone=UTC", postgrestest.Admin, postgrestest.Password, server.Address(), postgrestest.Database)))
	t.Cleanup(func() { conn.Close(context.Background()) })
	db := database{endpoint: endpoint{kind: "postgres", options: options{"url": server.URL(), "username": role, "password": role, "sslmode": "disable"}}, placeholders: "$1, $2"}
	db.run = func(statement string, args ...any) [][]*string {
		result := conn.ExecParams(t.Context(), statement, mapSlice(args, func(_ int, arg any) []byte { return bytesOf(arg) }), nil, nil, nil).Read()
		if result.Err != nil {
			t.Fatalf("%.300s %.100q: %v", statement, args, result.Err)
		}
		return mapSlice(result.Rows, func(_ int, row [][]byte) []*string { return mapSlice(row, nullableText) })
	}
	createRole.Do(func() {
		db.run(fmt.Sprintf("CREATE ROLE %s SUPERUSER LOGIN PASSWORD '%[1]s'", role))
		for _, setting := range []string{"DateStyle = 'SQL, DMY'", "TimeZone = 'Asia/Kathmandu'", "extra_float_digits = -3", "bytea_output = escape", "IntervalStyle = sql_standard"} {
			db.run("ALTER ROLE " + role + " SET " + setting)
		}
	})
	db.typeName = func(t model.Type) string {
		name := "jsonb"
		if !isJSONB(t) {
			name = sample.PostgresType(t)
		}
		if t.Is(model.Varchar) || g.OneIn(4) {
			domain := uniqueName()
			db.run("CREATE DOMAIN " + domain + " AS " + name)
			return domain
		}
		return name
	}
	db.argument, db.output, db.parse = postgresArgument, postgresOutput, parsePostgres
	return db
}

func postgresArgument(t model.Type, v model.Value) any {
	if isJSONB(t) {
		return bareText(t, v)
	}
	return sample.PostgresText(t, v)
}

func postgresOutput(t model.Type, column string) string {
	if t.Is(model.Array) && !isJSONB(t) {
		return "to_json(" + column + "::text[])"
	}
	return column
}

func parsePostgres(t model.Type, text string) model.Value {
	if isJSONB(t) {
		return sample.Parse(t, text)
	}
	return sample.ParsePostgres(t, text)
}

func nullableText(_ int, text []byte) *string {
	if text == nil {
		return nil
	}
	return new(string(text))
}

var mysqlTypes = map[model.Kind]string{
	model.Char: "VARCHAR(3) CHARSET utf8mb4", model.Varchar: "VARCHAR(3) CHARSET utf8mb4", model.String: "TEXT CHARSET utf8mb4", model.Variant: "TEXT",
	model.Bytes: "BLOB", model.Timestamp: "DATETIME(6)", model.TimestampLTZ: "DATETIME(6)",
	model.Array: "JSON", model.Map: "JSON", model.Multiset: "JSON", model.Struct: "JSON",
}

func mysql(t *testing.T) database {
	server := mysqltest.Shared(t)
	pool := must(sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/%s?charset=utf8mb4&interpolateParams=true&time_zone=%%27%%2B00:00%%27", mysqltest.Admin, mysqltest.Password, server.Address(), mysqltest.Database)))
	pool.SetMaxOpenConns(1)
	t.Cleanup(func() { pool.Close() })
	return database{
		endpoint: endpoint{kind: "mysql", options: options{"url": server.URL(), "username": mysqltest.Admin, "password": mysqltest.Password}},
		run: func(statement string, args ...any) (out [][]*string) {
			rows, err := pool.QueryContext(t.Context(), statement, args...)
			if err != nil {
				t.Fatalf("%.300s %.100q: %v", statement, args, err)
			}
			defer rows.Close()
			for rows.Next() {
				texts := make([]*string, len(must(rows.Columns())))
				noError(t, rows.Scan(mapSlice(texts, func(i int, _ *string) any { return &texts[i] })...))
				out = append(out, texts)
			}
			noError(t, rows.Err())
			return out
		},
		placeholders: "?, ?", argument: bareArgument, parse: parseBare,
		typeName: func(t model.Type) string { return cmp.Or(mysqlTypes[t.Kind], t.String()) },
		output: func(t model.Type, column string) string {
			if t.Is(model.Float) { // MySQL prints only six digits of a FLOAT
				return column + " * 1e0"
			}
			return column
		},
	}
}

func bareArgument(t model.Type, v model.Value) any {
	switch v.(type) {
	case bool, float64:
		return v
	case model.Binary:
		return bytesOf(v)
	}
	if t.Is(model.TimestampLTZ) {
		t.Kind = model.Timestamp
	}
	return bareText(t, v)
}

func sqlite(t *testing.T) database {
	path := filepath.Join(t.TempDir(), "rows.db")
	conn := must(sqlite3.Open(path))
	t.Cleanup(func() { conn.Close() })
	return database{
		endpoint: endpoint{kind: "sqlite", options: options{"path": path}},
		run: func(statement string, args ...any) (out [][]*string) {
			s, _, err := conn.Prepare(statement)
			noError(t, err)
			defer s.Close()
			for i, arg := range args {
				noError(t, bindSQLite(s, i+1, arg))
			}
			for s.Step() {
				out = append(out, mapSlice(make([]bool, s.ColumnCount()), func(i int, _ bool) *string { return sqliteText(s, i) }))
			}
			noError(t, s.Err())
			return out
		},
		placeholders: "?, ?", argument: bareArgument, parse: parseBare,
		output: func(_ model.Type, column string) string { return column },
		typeName: func(t model.Type) string {
			if t.Bits() > 0 || t.Is(model.Boolean, model.Float, model.Double) {
				return t.String()
			}
			return "TEXT"
		},
	}
}

func bindSQLite(s *sqlite3.Stmt, i int, arg any) error {
	switch arg := arg.(type) {
	case bool:
		return s.BindBool(i, arg)
	case float64:
		return s.BindFloat(i, arg)
	case []byte:
		return s.BindBlob(i, arg)
	case string:
		return s.BindText(i, arg)
	}
	return s.BindNull(i)
}

func sqliteText(s *sqlite3.Stmt, i int) *string {
	switch s.ColumnType(i) {
	case sqlite3.NULL:
		return nil
	case sqlite3.FLOAT:
		return new(model.Text(s.ColumnFloat(i)))
	}
	return new(string(s.ColumnRawBlob(i)))
}
