package tables_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestIndexStatements(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.publish(`{"city":"Oslo","cents":5}`, `{"city":"Oslo","cents":20}`, `{"city":"Rome","cents":7}`)
	const (
		replace = "CREATE OR REPLACE MATERIALIZED VIEW revenue AS SELECT city, SUM(cents) AS total"
		view    = replace + ", COUNT(*) AS n, ARRAY[city] AS list FROM sales GROUP BY city;"
		index   = "CREATE INDEX best ON revenue (total DESC);"
		best    = "SELECT city, total FROM revenue ORDER BY total DESC LIMIT 1"
	)
	u.wants(sales+view+index, "created index best")
	u.await(best, "Oslo 25")
	conn := connectTo(t, s.PostgresAddress())
	if _, err := conn.Exec(t.Context(), `create index by_n on public.revenue using btree ("n" nulls last, city)`).ReadAll(); err != nil {
		t.Fatal(err)
	}
	u.await("SHOW INDEXES", "best revenue total DESC ready\nby_n revenue n, city ready")
	u.wants("EXPLAIN "+best, "from index best, in order")
	u.wants(view+index, "revenue is unchanged", "best is unchanged")
	for statement, want := range map[string]string{
		"CREATE INDEX IF NOT EXISTS best ON revenue (n)": "already exists",
		"CREATE INDEX best ON revenue (n)":               "different definition",
		"CREATE INDEX x ON revenue (nope)":               `has no column "nope"`,
		"CREATE INDEX x ON revenue (list)":               "is an ARRAY",
		"CREATE INDEX x ON sales (city)":                 "only materialized views",
		"DROP INDEX x":                                   "index x does not exist",
	} {
		u.wants(statement, want)
	}
	u.wants(replace+" FROM sales WHERE cents < 20 GROUP BY city", "dropped index by_n", "changed materialized view")
	u.await("SHOW INDEXES", "ready\n1 row")
	u.wants(best, "Rome 7", "from index best")

	// An index that is created again contains none of its earlier entries.
	u.wants("DROP INDEX best", "dropped index best")
	u.publish(`{"city":"Rome","cents":-6}`)
	u.await(best, "Oslo 5")
	u.wants(index, "created index best")
	u.await(best, "from index best")
	u.wants(best, "Oslo 5")

	u.wants("CREATE MATERIALIZED VIEW done AS SELECT * FROM (VALUES (1), (2)) AS t (n)", "created")
	u.await("SHOW MATERIALIZED VIEWS", "done finished")
	u.wants("CREATE INDEX late ON done (n)", "created")
	u.await("SELECT * FROM done WHERE n > 1", "from index late")
	u.wants("SELECT * FROM done WHERE n > 0", "2 rows")
}

func connectTo(t *testing.T, address string) *pgconn.PgConn {
	conn, err := pgconn.Connect(t.Context(), "postgres://ann@"+address+"/?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// twinViews defines the views of the comparison. Each has a twin without indexes, whose name ends in _plain.
var twinViews = [][2]string{
	{"keyed", "AS SELECT * FROM latest"},
	{"bag", "AS SELECT MOD(id, 2) AS id, a, b, s, d FROM latest"},
	{"grouped", "WITH ('state.ttl' = '1 h') AS SELECT s, a, b, COUNT(*) AS id, MAX(d) AS d FROM latest GROUP BY s, a, b"},
	{"joined", "AS SELECT l.id, l.a, r.b, l.s, l.d FROM latest l JOIN (SELECT a, MAX(b) AS b FROM latest GROUP BY a) r ON l.a = r.a"},
}

var twinQueries = flag.Int("index-queries", 30, "the number of generated queries in each round of the index comparison")

var twinIndexes = [][]string{{"a", "b DESC", "id"}, {"s DESC", "a"}, {"d", "s"}}

func twinScript(backend string, parallelism, indexes int) string {
	script := fmt.Sprintf(`SET 'state.backend.type' = '%s'; SET 'parallelism.default' = '%d';
		CREATE TABLE changes (n INT, id INT, a INT, b BIGINT, s STRING, d DECIMAL(5, 1), live BOOLEAN) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json');
		CREATE MATERIALIZED VIEW progress AS SELECT COUNT(*) AS n FROM changes;
		CREATE VIEW latest AS SELECT id, a, b, s, d FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY n DESC) AS r FROM changes) WHERE r = 1 AND live;
		`, backend, parallelism)
	for _, v := range twinViews {
		script += fmt.Sprintf("CREATE MATERIALIZED VIEW %s %s; CREATE MATERIALIZED VIEW %[1]s_plain %s;\n", v[0], v[1])
		for i, columns := range twinIndexes[:indexes] {
			script += fmt.Sprintf("CREATE INDEX %s%d ON %[1]s (%[3]s);\n", v[0], i, strings.Join(columns, ", "))
		}
	}
	return script
}

// twins generates changes and queries.
type twins struct {
	*user
	*rand.Rand
	published int
}

func (g *twins) pick(list ...string) string { return list[g.IntN(len(list))] }

// literal includes strings that exceed the limits of sort keys and of covered values.
func (g *twins) literal(column string) string {
	switch column {
	case "s":
		return "'" + g.pick("", "", "", "", strings.Repeat("k", 1020), strings.Repeat("k", 5000)) + g.pick("", "a", "a ", "B", "é") + "'"
	case "d":
		return g.pick("-10.5", "0.0", "0.5", "1.0", "10.0")
	}
	return g.pick("-1", "0", "1", "2", "255")
}

func (g *twins) call(method, path, body string) (out struct {
	Rows  []json.RawMessage
	Notes []string
},
) {
	request, _ := http.NewRequestWithContext(g.t.Context(), method, g.url+path, strings.NewReader(body))
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		g.t.Fatal(err)
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusOK || json.Unmarshal(text, &out) != nil {
		g.t.Fatalf("%s %.300s: %.300s", path, body, text)
	}
	return out
}

func (g *twins) change() {
	var b strings.Builder
	for range 200 {
		g.published++
		fmt.Fprintf(&b, `{"value":{"n":%d,"id":%d,"live":%t`, g.published, g.IntN(150), g.IntN(5) > 0)
		for _, c := range []string{"a", "b", "s", "d"} {
			if g.IntN(6) > 0 {
				fmt.Fprintf(&b, ",%q:%s", c, strings.ReplaceAll(g.literal(c), "'", `"`))
			}
		}
		b.WriteString("}}\n")
	}
	g.call(http.MethodPost, "/v1/topics/sold/batch", b.String())
	g.await("SELECT n FROM progress", fmt.Sprint("n\n", g.published))
}

// query returns a query of the view @ that resembles an index. With ORDER BY, it selects only the sorted columns, so that
// ties cannot differ.
func (g *twins) query(index []string) (sql string, sorted bool) {
	var where, order, selected []string
	equal := g.IntN(len(index))
	for i, column := range append(slices.Clone(index), g.pick("b", "id"))[:equal+1+g.IntN(len(index)+1-equal)] {
		c := strings.Fields(column)[0]
		x, y, op := g.literal(c), g.literal(c), g.pick(" < ", " <= ", " > ", " >= ", " = ", " <> ")
		switch {
		case i < equal:
			where = append(where, c+g.pick(" = "+x, " = "+x, " IN ("+x+", "+y+")", " IS NULL"))
		case g.IntN(2+4*(i-equal)) == 0:
			where = append(where, g.pick(c+op+x, x+op+c, c+" BETWEEN "+x+" AND "+y))
		}
		if (i >= equal || g.IntN(4) == 0) && !slices.Contains(selected, c) {
			selected, order = append(selected, c), append(order, g.pick(column, column, column, c, c+" DESC")+g.pick("", "", " NULLS FIRST", " NULLS LAST"))
		}
	}
	if sql = " FROM @"; len(where) > 0 {
		sql += " WHERE " + strings.Join(where, " AND ")
	}
	if g.IntN(4) == 0 {
		return "SELECT *" + sql, false
	}
	return fmt.Sprintf("SELECT %s%s ORDER BY %s LIMIT %s%s", strings.Join(selected, ", "), sql, strings.Join(order, ", "), g.pick("1", "3", "10", "40"), g.pick("", "", " OFFSET 2")), true
}

func (g *twins) compare(conn *pgconn.PgConn, indexes int) {
	queries := *twinQueries
	for _, v := range twinViews {
		for i := range indexes {
			g.await(fmt.Sprintf("SHOW INDEXES LIKE '%s%d'", v[0], i), "ready")
		}
	}
	indexed := 0
	flink := func(sql string) (rows []string) {
		result := g.call(http.MethodPost, "/v1/sql", sql)
		indexed += strings.Count(fmt.Sprint(result.Notes), "from index")
		for _, row := range result.Rows {
			rows = append(rows, string(row))
		}
		return rows
	}
	postgres := func(sql string) (rows []string) {
		result := conn.ExecParams(g.t.Context(), sql, nil, nil, nil, nil).Read()
		if result.Err != nil {
			g.t.Fatal(sql, result.Err)
		}
		for _, row := range result.Rows {
			rows = append(rows, fmt.Sprintf("%q", row))
		}
		return rows
	}
	for range queries {
		sql, sorted := g.query(twinIndexes[g.IntN(indexes)])
		view := twinViews[g.IntN(len(twinViews))][0]
		for dialect, run := range map[string]func(string) []string{"Flink": flink, "PostgreSQL": postgres} {
			got, want := run(strings.Replace(sql, "@", view, 1)), run(strings.Replace(sql, "@", view+"_plain", 1))
			if !sorted {
				slices.Sort(got)
				slices.Sort(want)
			}
			if !slices.Equal(got, want) {
				g.t.Fatal(strings.ReplaceAll(fmt.Sprintf("%s, %s: %s\ngot  %s\nwant %s", dialect, view, sql, got, want), strings.Repeat("k", 1000), "…"))
			}
		}
	}
	if indexed < queries/3 {
		g.t.Errorf("only %d of %d queries used an index", indexed, queries)
	}
	for range 10 {
		rows := "/rows?prefix=" + url.QueryEscape("["+strings.ReplaceAll(g.literal("s"), "'", `"`)+g.pick("", ",1", ",null")+"]")
		got, want := g.call(http.MethodGet, "/v1/views/grouped"+rows, "").Rows, g.call(http.MethodGet, "/v1/views/grouped_plain"+rows, "").Rows
		if fmt.Sprintf("%s", got) != fmt.Sprintf("%s", want) {
			g.t.Errorf("%.80s returns %d rows that differ from the %d expected ones", rows, len(got), len(want))
		}
	}
}

// Indexes are created with their views, added later, rescaled, restored and dropped, while rows change.
func TestIndexesDoNotChangeResults(t *testing.T) {
	t.Parallel()
	for seed, backend := range []string{"auto", "disk"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			u, s := start(t, dir)
			defer func() { s.Close() }()
			u.weir("topic", "create", "sold")
			g := &twins{user: u, Rand: rand.New(rand.NewPCG(uint64(seed), 181))}
			for round, c := range []struct{ parallelism, indexes int }{{1, 1}, {3, 3}, {2, 2}} {
				if round == 2 {
					s.Close()
					g.user, s = start(t, dir)
				}
				if got := g.apply("twins.sql", twinScript(backend, c.parallelism, c.indexes)); !strings.Contains(got, "applied") || strings.Contains(got, "backfill") {
					t.Fatal(got)
				}
				g.change()
				g.compare(connectTo(t, s.PostgresAddress()), c.indexes)
			}
		})
	}
}

func TestIndexedRowsExpire(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.publish(`{"city":"Oslo","cents":5}`)
	u.contains(u.apply("recent.sql", sales+`CREATE MATERIALIZED VIEW recent WITH ('state.ttl' = '1 s') AS SELECT * FROM sales;
		CREATE MATERIALIZED VIEW every_sale AS SELECT * FROM sales; CREATE INDEX by_city ON recent (city)`), "applied")
	u.await("SELECT * FROM every_sale", "Oslo")
	u.await("SHOW INDEXES", "ready")
	u.await("SELECT COUNT(*) AS n FROM recent", "n\n0")
	u.wants("SELECT COUNT(*) AS n FROM recent WHERE city = 'Oslo'", "n\n0", "from index by_city")
	u.wants("DROP INDEX by_city", "applied from a file")
}
