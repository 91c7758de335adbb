package sqlfile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// windowedTables adds the views wa, wb and wc, with tumbling windows, to the timed tables.
func windowedTables(t *testing.T) string {
	t.Helper()
	ddl, _ := timedTables(t)
	for _, name := range []string{"a", "b", "c"} {
		ddl += "CREATE VIEW w" + name + " AS SELECT * FROM TUMBLE(TABLE " + name + ", DESCRIPTOR(ts), INTERVAL '5' SECOND);\n"
	}
	return ddl
}

func sameWindow(x, y string) string {
	return " " + x + ".window_start = " + y + ".window_start AND " + x + ".window_end = " + y + ".window_end "
}

func sameWindowAndKey(x, y string) string { return sameWindow(x, y) + "AND " + x + ".k = " + y + ".k " }

// requireSameInEverySpelling checks that a streaming query and its equivalent spellings have the same stateful operators, and
// the rows that batch mode returns. Batch mode uses neither watermarks nor the operators under test.
func requireSameInEverySpelling(t *testing.T, sql string) {
	t.Helper()
	want, err := run(t, inBatchMode+sql)
	if err != nil || len(want.rows) == 0 {
		t.Fatalf("batch mode returned no rows: %v", err)
	}
	requireRows(t, sql, want.rows)
	requireRows(t, "SET 'parallelism.default' = '3';\n"+sql, want.rows)
	original, err := jobGraph(sql, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, rewrite := range spellings {
		graph, err := jobGraph(sql, &respelling{rewrite: rewrite})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got, want := statefulOperators(graph), statefulOperators(original); !slices.Equal(got, want) {
			t.Errorf("%s: operators %q, want %q", name, got, want)
		}
	}
}

func TestSpellingsThatTheWatermarkBounds(t *testing.T) {
	const (
		near         = " FROM b WHERE b.k = a.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '9' SECOND"
		during       = " a.k = b.k AND b.ts BETWEEN a.ts - INTERVAL '2' SECOND AND a.ts + INTERVAL '7' SECOND"
		eitherWindow = "COALESCE(wa.window_start, wb.window_start), COALESCE(wb.window_end, wa.window_end)"
		ids          = "SELECT wa.id, wb.id AS b, wc.id AS c FROM "
		window       = "window_start, window_end"
		ofB, ofC     = "SELECT " + window + ", k, id FROM wb", "SELECT " + window + ", k, id FROM wc"
	)
	ddl, ab, bc := windowedTables(t), sameWindowAndKey("wa", "wb"), sameWindowAndKey("wb", "wc")
	for _, sql := range []string{
		// Unions.
		"SELECT wa.id, u.id AS partner FROM wa JOIN (SELECT * FROM wb UNION ALL SELECT * FROM wc) AS u ON" + sameWindowAndKey("wa", "u"),
		"SELECT wa.id, u.id AS partner FROM wa LEFT JOIN (" + ofB + " UNION " + ofC + " UNION ALL " + ofB + ") AS u ON" + sameWindowAndKey("wa", "u"),
		"SELECT wa.id FROM wa JOIN (" + ofB + " EXCEPT " + ofC + ") AS u ON" + sameWindowAndKey("wa", "u"),
		"SELECT window_end, SUM(id) AS n FROM (" + ofB + " UNION ALL " + ofC + ") GROUP BY " + window,
		"SELECT window_end, COUNT(*) AS n FROM wa WHERE k = 0 OR EXISTS (SELECT 1 FROM wb WHERE" + ab + ") GROUP BY " + window,
		"SELECT a.id, b.id AS partner FROM a JOIN b ON CASE WHEN" + during + " THEN TRUE ELSE FALSE END",
		"SELECT a.id, b.id AS partner FROM a, b WHERE CASE WHEN" + during + " THEN 1 ELSE 0 END = 1",
		// Three inputs.
		ids + "wa, wc, wb WHERE" + ab + "AND" + bc,
		ids + "wa, wc, wb WHERE wa.k = wc.k AND" + ab + "AND" + bc,
		ids + "wa LEFT JOIN wb ON" + ab + "LEFT JOIN wc ON" + bc,
		"SELECT wc.window_end, COUNT(*) AS n FROM wa, wb, wc WHERE" + ab + "AND" + bc + "GROUP BY wc.window_start, wc.window_end",
		// Subqueries that are correlated by a window.
		"SELECT id FROM wa WHERE id = (SELECT MAX(id) FROM wa AS r WHERE" + sameWindowAndKey("wa", "r") + ")",
		"SELECT id, (SELECT COUNT(*) FROM wb WHERE" + ab + ") AS n, (SELECT COUNT(*) + 1 FROM wb WHERE" + ab + ") AS m FROM wa",
		"SELECT id, (SELECT SUM(id) FROM wb WHERE" + sameWindow("wa", "wb") + "AND wb.k > wa.k) AS n FROM wa",
		"SELECT id, (SELECT id FROM wb WHERE" + ab + "ORDER BY id LIMIT 1) AS partner FROM wa",
		"SELECT wa.id FROM wa, wb WHERE" + ab + "AND wb.id >= (SELECT AVG(id) FROM wc WHERE" + bc + ")",
		"SELECT n, (SELECT COUNT(*) FROM wb WHERE" + sameWindow("g", "wb") + ") AS m FROM (SELECT " + window + ", COUNT(*) AS n FROM wa GROUP BY " + window + ") AS g",
		"SELECT window_end, SUM((SELECT MAX(id) FROM wb WHERE" + ab + ")) AS n FROM wa GROUP BY " + window,
		// Subqueries with time bounds.
		"SELECT id, (SELECT COUNT(*) * 2 + a.id" + near + ") AS n FROM a",
		"SELECT id, (SELECT COUNT(*)" + near + ") AS n, (SELECT MAX(id)" + near + ") AS m FROM a",
		"SELECT id FROM a WHERE (SELECT COUNT(*)" + near + ") > 2",
		"SELECT id, n, m FROM (SELECT id, NULLIF(k, 0) AS k, ts FROM a) AS a, LATERAL (SELECT COUNT(*) AS n, SUM(id) AS m" + near + ")",
		"SELECT id, (SELECT id" + near + " ORDER BY id DESC LIMIT 1) AS partner FROM a",
		"CREATE TABLE p LIKE a (EXCLUDING GENERATED); SELECT id, (SELECT MAX(id) FROM b WHERE b.ts = p.ts) AS partner FROM p",
		"SELECT id, (SELECT COUNT(*) FROM b WHERE b.ts < a.ts AND b.ts > a.ts - INTERVAL '4' SECOND) AS n FROM wa AS a",
		"SELECT id FROM a WHERE EXISTS (SELECT k" + near + " GROUP BY k HAVING COUNT(*) > 1)",
		// Windows after an interval join, a FULL window join or a join with a constant.
		"SELECT window_end, SUM(b.id) AS n FROM wa AS a LEFT JOIN b ON" + during + " GROUP BY " + window,
		"SELECT window_end, COUNT(*) AS n FROM a JOIN wb AS b ON" + during + " GROUP BY " + window,
		"SELECT window_end, COUNT(*) AS n FROM wa AS a WHERE NOT EXISTS (SELECT 1" + near + " AND b.id > a.id) GROUP BY " + window,
		"SELECT a.id, wc.id AS partner FROM wa AS a JOIN b ON" + during + " JOIN wc ON" + sameWindowAndKey("a", "wc"),
		"SELECT COUNT(wa.id) AS n FROM wa FULL JOIN wb ON" + ab + "GROUP BY " + eitherWindow,
		"SELECT wa.id, COUNT(*) OVER (PARTITION BY " + eitherWindow + ") AS n FROM wa FULL JOIN wb ON" + ab,
		"SELECT e, COUNT(*) AS n FROM (SELECT " + eitherWindow + " FROM wa FULL JOIN wb ON" + ab + ") AS j (s, e) GROUP BY s, e",
		"SELECT window_end, COUNT(wc.id) AS n FROM wa FULL JOIN wb USING (k, " + window + ") FULL JOIN wc USING (k, " + window + ") GROUP BY " + window,
		"SELECT window_end, SUM(n) AS total FROM (SELECT 2 AS n) AS p, wa WHERE k < n AND id > (SELECT 7) GROUP BY " + window,
		// OVER within a window.
		"SELECT id, SUM(id) OVER w AS total, LAG(id) OVER w AS previous FROM wa WINDOW w AS (PARTITION BY " + window + ", k ORDER BY ts)",
		"SELECT id FROM wa QUALIFY RANK() OVER (PARTITION BY " + window + " ORDER BY k DESC) = 1",
		"SELECT id, MAX(id) OVER (PARTITION BY " + window + ", k) AS m, LEAD(id) OVER w AS l, SUM(id) OVER w AS s FROM wa WINDOW w AS (PARTITION BY " + window + " ORDER BY id RANGE 1 PRECEDING)",
	} {
		t.Run(sql, func(t *testing.T) {
			requireWatermarkBounds(t, ddl+sql)
			requireSameInEverySpelling(t, ddl+sql)
		})
	}
}

func TestRankWithTiesStoresOnlySelectedRows(t *testing.T) {
	ddl, _ := timedTables(t)
	for _, sql := range []string{
		"SELECT id FROM a QUALIFY RANK() OVER (PARTITION BY k ORDER BY id / 9 DESC) = 1",
		"SELECT * FROM (SELECT id, DENSE_RANK() OVER (ORDER BY k, MOD(id, 4)) AS n FROM a) WHERE n BETWEEN 2 AND 3",
		"SELECT * FROM (SELECT id, k, RANK() OVER (PARTITION BY k ORDER BY NULLIF(MOD(id, 7), 1) NULLS LAST) AS n FROM a) WHERE n IN (1, 4, 5) AND k > 0",
	} {
		t.Run(sql, func(t *testing.T) {
			graph, err := jobGraph(ddl+sql, nil)
			if err != nil {
				t.Fatal(err)
			}
			if got := statefulOperators(graph); !slices.Equal(got, []string{"tie_rank : number of keys"}) {
				t.Errorf("stateful operators %q", got)
			}
			requireSameInEverySpelling(t, ddl+sql)
		})
	}
}

func TestSeveralFunctionsOverARankedWindowStoreOnlySelectedRows(t *testing.T) {
	ddl, _ := timedTables(t)
	for _, condition := range []string{"r <= 7", "d = 2", "n < 4"} {
		sql := ddl + `SELECT k, r, d, n, total FROM (SELECT k, RANK() OVER w AS r, DENSE_RANK() OVER w AS d, SUM(id) OVER w AS total, ROW_NUMBER() OVER w AS n
			FROM (SELECT id, k, MOD(id, 5) AS v FROM a) WINDOW w AS (PARTITION BY k ORDER BY v DESC)) WHERE ` + condition
		graph, err := jobGraph(sql, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := statefulOperators(graph); !slices.Contains(got, "tie_rank : number of keys") || slices.Contains(got, "over : nothing") {
			t.Errorf("%s: stateful operators %q", condition, got)
		}
		requireSameInEverySpelling(t, sql)
	}
}

func TestOverKeepsTheUnmatchedRowsOfAnOuterIntervalJoin(t *testing.T) {
	ddl, _ := timedTables(t)
	const join = " FROM a LEFT JOIN b ON a.k = b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '1' SECOND"
	requireSameInEverySpelling(t, ddl+"SELECT a.id, COUNT(*) OVER (PARTITION BY a.k ORDER BY b.ts) AS n"+join)
	requireSameInEverySpelling(t, ddl+"SELECT b.ts, ROW_NUMBER() OVER (ORDER BY b.ts) AS n"+join)
}

func TestACrossJoinWithTheCurrentTimeIsOnlyATemporalFilter(t *testing.T) {
	ddl, _ := timedTables(t)
	graph, err := jobGraph(ddl+"CREATE MATERIALIZED VIEW v AS SELECT id FROM a, (SELECT LOCALTIMESTAMP AS n) WHERE ts > n - INTERVAL '1' HOUR", nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := statefulOperators(graph); slices.ContainsFunc(got, func(o string) bool { return strings.Contains(o, "join") }) {
		t.Errorf("stateful operators %q, want no join", got)
	}
}

func TestATemporalFilterDoesNotPreventABoundedJoin(t *testing.T) {
	const (
		// The condition has the same result whenever the test runs.
		condition = "IF(a.id < 40, TIMESTAMP '2999-01-01 00:00:00', TIMESTAMP '1999-01-01 00:00:00') > LOCALTIMESTAMP"
		filtered  = "(SELECT id, k, ts FROM a WHERE " + condition + ") AS a"
		near      = " a.k = b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '3' SECOND"
		pairs     = "SELECT a.id, b.id AS partner FROM "
	)
	ddl := windowedTables(t)
	for _, sql := range []string{
		pairs + "a JOIN b ON" + near + " WHERE " + condition,
		pairs + filtered + " JOIN b ON" + near,
		pairs + filtered + " LEFT JOIN b ON" + near,
		pairs + "c, b, " + filtered + " WHERE" + near + " AND c.ts = a.ts",
		pairs + "a JOIN b ON" + near + " AND " + condition + " JOIN c ON c.ts = b.ts",
		pairs + "(SELECT * FROM wa AS a WHERE " + condition + ") AS a JOIN wb AS b ON" + sameWindowAndKey("a", "b"),
		"SELECT id FROM " + filtered + " WHERE NOT EXISTS (SELECT 1 FROM b WHERE" + near + ")",
	} {
		t.Run(sql, func(t *testing.T) {
			graph, err := jobGraph(ddl+"CREATE MATERIALIZED VIEW v AS "+sql, nil)
			if err != nil {
				t.Fatal(err)
			}
			operators := statefulOperators(graph)
			if slices.ContainsFunc(operators, func(o string) bool { return strings.Contains(o, "join") && !strings.HasSuffix(o, ": watermark") }) {
				t.Errorf("stateful operators %q, want only joins that the watermark bounds", operators)
			}
			requireSameInEverySpelling(t, ddl+sql)
		})
	}
}

func TestTimeConditionsThatDoNotBoundAJoinCauseAWarning(t *testing.T) {
	const (
		near   = " b.k = a.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '4' SECOND"
		recent = " ts > NOW() - INTERVAL '1' HOUR"
	)
	var ddl string
	for _, name := range []string{"a", "b"} {
		ddl += "CREATE TABLE " + name + " (id INT, k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = '" + name + "');"
	}
	for sql, warns := range map[string]bool{
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE" + near + " AND" + recent + ")":                           true,
		"SELECT a.id FROM a LEFT JOIN (SELECT * FROM b WHERE" + recent + ") AS b ON" + near:                             true,
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE" + near + " UNION ALL SELECT 2 FROM b WHERE" + near + ")": true,
		"SELECT id FROM a WHERE ts IN (SELECT ts + INTERVAL '1' SECOND FROM b)":                                         true,
		"SELECT id FROM a WHERE" + recent + " AND EXISTS (SELECT 1 FROM b WHERE" + near + ")":                           false,
	} {
		script, problems := sqlfile.Parse("test", ddl+"CREATE MATERIALIZED VIEW v AS "+sql, nil)
		if len(problems) > 0 {
			t.Fatal(sql, problems)
		}
		if got := fmt.Sprint(script.File.Warnings); strings.Contains(got, "grows without limit") != warns {
			t.Errorf("%s: warnings %s", sql, got)
		}
	}
}

func TestAnOffsetOfARowNumberStillLimitsATopN(t *testing.T) {
	ddl, _ := timedTables(t)
	for _, condition := range []string{"n - 1 = 0", "CAST(n AS INT) = 1", "3 > CAST(n AS INT)", "n + 2 < 5", "10 + n - 1 BETWEEN 11 AND 12"} {
		sql := ddl + "SELECT id FROM (SELECT id, ROW_NUMBER() OVER (PARTITION BY k ORDER BY id DESC) AS n FROM a) WHERE " + condition
		if graph, err := jobGraph(sql, nil); err != nil || !slices.Equal(statefulOperators(graph), []string{"rank : number of keys"}) {
			t.Errorf("%s does not limit the top-N: %v", condition, err)
		}
	}
	requireRows(t, "SELECT v FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY v) - 1 AS n FROM (VALUES (7), (8), (9)) AS t (v)) WHERE n = 1", []string{"8"})
}

func TestTheScriptsTTLDoesNotApplyAfterATemporalFilter(t *testing.T) {
	const ddl = `SET 'table.exec.state.ttl' = '1 h';
CREATE TABLE events (id INT, k INT, ts TIMESTAMP_LTZ(3)) WITH ('connector' = 'topic', 'topic' = 'e');
CREATE VIEW recent AS SELECT * FROM events WHERE ts > NOW() - INTERVAL '1' DAY;
CREATE MATERIALIZED VIEW v AS `
	for _, c := range []struct{ sql, expiring string }{
		{"SELECT * FROM recent", ""},
		{"SELECT n, COUNT(*) AS c FROM (SELECT k, SUM(id) AS n FROM recent GROUP BY k) GROUP BY n", ""},
		{"SELECT id FROM recent ORDER BY id LIMIT 3", ""},
		{"SELECT id, SUM(k) OVER (ORDER BY id) AS s FROM recent", ""},
		{"SELECT a.id FROM recent a LEFT JOIN recent b ON a.k = b.id", ""},
		{"SELECT COUNT(*) AS n FROM recent JOIN (VALUES (1), (2)) AS t (x) ON k = x", ""},
		{"SELECT id FROM recent UNION ALL SELECT id FROM events", "view"},
		{"SELECT a.id FROM recent a JOIN events b ON a.k = b.id", "equijoin view"},
		{"SELECT id FROM events WHERE ts <= NOW()", "view"},
		{"SELECT id FROM events WHERE ts > NOW() OR k = 1", "view"},
		{"SELECT id FROM events WHERE NOT NOW() >= ts", ""},
		{"SELECT id FROM events WHERE CAST(ts AS DATE) = CURRENT_DATE", ""},
		{"SELECT id FROM events WHERE ts BETWEEN NOW() - INTERVAL '1' DAY AND NOW()", ""},
		{"SELECT id, ts > NOW() AS future FROM events", "view"},
	} {
		graph, err := jobGraph(inexact+ddl+c.sql, nil)
		if err != nil {
			t.Fatal(c.sql, err)
		}
		var kinds []string
		for _, stage := range graph.Stages {
			for _, o := range stage.Operators {
				if slices.ContainsFunc(o.State, func(s jobgraph.State) bool { return s.TTLMs > 0 }) {
					kinds = append(kinds, o.Kind)
				}
			}
		}
		if got := strings.Join(kinds, " "); got != c.expiring {
			t.Errorf("%s: the state of %q expires, want %q", c.sql, got, c.expiring)
		}
	}
}
