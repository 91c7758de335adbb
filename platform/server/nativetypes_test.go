package server

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

// nativeQueries run for each column #, and for each spelling ? of its values.
var nativeQueries = map[string]string{
	"literal": "SELECT id FROM @t WHERE # IN (?, ?)",
	"join":    "SELECT a.id, b.id AS other FROM @t a JOIN @t b ON a.# = b.#",
	"group":   "SELECT COUNT(DISTINCT #) AS n FROM @t",
	"order":   "SELECT id FROM @t WHERE # IS NOT NULL ORDER BY #, id LIMIT 1",
}

// nativeColumn lists the queries that must be accepted for a type. Only the first value must be accepted as a literal.
type nativeColumn struct {
	typ, accepted string
	values        [3]string
}

var uuidSpellings = [3]string{"a0eebc99-9c0b-1ef8-bb6d-6bb9bd380a11", "A0EEBC999C0B1EF8BB6D6BB9BD380A11", "b0eebc99-9c0b-1ef8-bb6d-0bb9bd380a11"}

func TestPostgresTypesCompareAsInTheDatabaseOrAreRejected(t *testing.T) {
	t.Parallel()
	db, e := postgresForCDC(t), startEditing(t)
	e.compareNativeTypes(db, e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, ""), []nativeColumn{
		{"uuid", "literal join group order", uuidSpellings},
		{"jsonb", "", [3]string{`{"a":1.0}`, `{"a":1}`, `[2]`}},
		{"macaddr", "literal join group", [3]string{"08:00:2b:01:02:03", "08-00-2B-01-02-03", "0800.2b01.0204"}},
		{"inet", "literal join group", [3]string{"10.0.0.10", "10.0.0.10/32", "10.0.0.9"}},
		{"varbit", "literal join group", [3]string{"1010", "xA", "1"}},
		{"bit(4)", "literal join group", [3]string{"1010", "xA", "0001"}},
		{"int4range", "group", [3]string{"[10,12)", "[10,11]", "[9,10)"}},
		{"numrange", "", [3]string{"[1,2)", "[1.0,2)", "[0,1)"}},
	})
}

func TestMySQLTypesCompareAsInTheDatabaseOrAreRejected(t *testing.T) {
	t.Parallel()
	db, e := mysqltest.Shared(t), startEditing(t)
	columns := []nativeColumn{{"json", "", [3]string{`{"a":1.0}`, `{"a":1}`, `[2]`}}}
	if db.Maria() {
		columns = []nativeColumn{{"uuid", "literal join group", uuidSpellings}, {"inet6", "literal join group", [3]string{"::10", "0::0010", "::9"}}}
	}
	e.compareNativeTypes(db, e.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, ""), columns)
}

func (e *editing) compareNativeTypes(db databasetest.Server, options string, columns []nativeColumn) {
	t := e.t
	options, _, _ = strings.Cut(strings.Replace(options, "'connector'", "'type'", 1), ", 'table'")
	for _, c := range columns {
		table := db.Table(t, "id INT PRIMARY KEY, v "+c.typ)
		db.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES (0, '%s'), (1, '%s'), (2, '%s')", table, c.values[0], c.values[1], c.values[2]))
		for name, sql := range nativeQueries {
			for i, value := range c.values {
				if i > 0 && name != "literal" {
					break
				}
				sql := strings.NewReplacer("#", "v", "?", "'"+value+"'").Replace(sql)
				got, err := e.rowsOrError("CREATE CATALOG c WITH (" + options + ");" + strings.ReplaceAll(sql, "@t", "c."+table))
				if err != nil && strings.Contains(err.Error(), "would be compared as a STRING") && (i > 0 || !strings.Contains(c.accepted, name)) {
					continue
				}
				var want []string
				for _, row := range db.Rows(t, strings.ReplaceAll(sql, "@t", table)) {
					want = append(want, "["+strings.ReplaceAll(row, " ", ",")+"]")
				}
				if err != nil || !slices.Equal(got, databasetest.Sorted(want)) {
					t.Errorf("%s: %s\n got %v (%v)\nwant %v", c.typ, sql, got, err, want)
				}
			}
		}
	}
}

// rowsOrError returns the sorted rows of an ad hoc query.
func (e *editing) rowsOrError(sql string) (rows []string, _ error) {
	answer, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, e.url).Run(e.ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: sql}))
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	for answer.Receive() {
		rows = append(rows, answer.Msg().GetRows()...)
	}
	slices.Sort(rows)
	return rows, answer.Err()
}
