package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Each query contains a part that Weir parses but does not implement at that position.
func TestUnsupportedSyntaxIsRejected(t *testing.T) {
	ddl, _ := timedTables(t)
	const second, pattern = "INTERVAL '1' SECOND", "SELECT * FROM a MATCH_RECOGNIZE (ORDER BY ts MEASURES "
	for sql, want := range map[string]string{
		"SELECT LAG(k) FILTER (WHERE id > 1) OVER (ORDER BY ts) FROM a":                                            "LAG is not an aggregate",
		"SELECT LAG(DISTINCT k) OVER (ORDER BY ts) FROM a":                                                         "LAG is not an aggregate",
		"SELECT LAG(k) IGNORE NULLS OVER (ORDER BY ts) FROM a":                                                     "does not support IGNORE NULLS",
		"SELECT ARRAY_AGG() IGNORE NULLS FROM a":                                                                   "takes one argument",
		"SELECT COUNT(DISTINCT *) OVER (ORDER BY ts) FROM a":                                                       "DISTINCT *",
		"SELECT k, (SELECT COUNT(*) FROM b WHERE b.id = a.id) FROM a GROUP BY k":                                   "does not appear in GROUP BY",
		"SELECT k, (SELECT COUNT(*) FROM b WHERE b.k > a.k) FROM a GROUP BY ROLLUP (k)":                            "a grouping set omits it",
		"SELECT /*+ LOOKUP('table' = 'b', 'retry-predicate' = 'lookup_miss') */ * FROM a":                          "cannot retry",
		"CREATE TABLE d (x INT PRIMARY KEY NOT ENFORCED, y INT PRIMARY KEY NOT ENFORCED)":                          "multiple primary keys",
		"CREATE TABLE d LIKE a (EXCLUDING WATERMARK)":                                                              "WATERMARKS",
		"SELECT COUNT(a.*, k) FROM a":                                                                              "only argument",
		"SELECT COUNT(b.*) FROM a LEFT JOIN b ON a.id = b.k":                                                       "COUNT(table.*)",
		"SELECT GROUPING(k) FILTER (WHERE k > 1) FROM a GROUP BY ROLLUP (k)":                                       "not an aggregate",
		"SELECT (SELECT MAX(a.k) FROM b) FROM a":                                                                   "would aggregate the outer query",
		"SELECT 1 FROM a JOIN LATERAL (SELECT k FROM b) AS l USING (k)":                                            "USING and NATURAL",
		"SELECT 1 FROM a NATURAL JOIN UNNEST(ARRAY[1]) AS u (k)":                                                   "USING and NATURAL",
		"SELECT 1 FROM a JOIN b FOR SYSTEM_TIME AS OF a.seen USING (k)":                                            "requires an ON clause",
		"SELECT 1 FROM a FULL JOIN LATERAL (SELECT k FROM b) AS l ON a.k = l.k":                                    "FULL JOIN with a LATERAL",
		"SELECT 1 FROM a, LATERAL (SELECT 1 FROM (SELECT * FROM b WHERE k = a.k) AS x FULL JOIN c ON x.id = c.id)": "within a FULL JOIN",
		"WITH w AS (SELECT * FROM a) SELECT * FROM w /*+ OPTIONS('path' = 'x') */":                                 "OPTIONS hint",
		"SELECT COUNT(*) FROM a GROUP BY SESSION(ts, " + second + ", " + second + ")":                              "only one interval",
		"SELECT * FROM TUMBLE(TABLE a, DESCRIPTOR(ts), " + second + ", width => " + second + ")":                   "no argument named width",
		"SELECT * FROM TUMBLE(TABLE a, DESCRIPTOR(ts), " + second + ", slide => " + second + ")":                   "more than once",
		pattern + "LAST(DISTINCT A.k) AS v PATTERN (A) DEFINE A AS TRUE)":                                          "not an aggregate",
		pattern + "LAST_VALUE(A.k) RESPECT NULLS AS v PATTERN (A) DEFINE A AS TRUE)":                               "RESPECT NULLS",
		pattern + "A.k AS v PATTERN (A) DEFINE A AS k = 1, A AS k = 2)":                                            "more than once",
		"SELECT SUBSTRING('abc' FOR 2)":                                                                            "expected FROM",
		"SELECT * FROM a LIMIT 1 FETCH FIRST 2 ROWS ONLY":                                                          "FETCH",
		"SELECT ARRAY[k] IN (SELECT k FROM b) FROM a":                                                              "ARRAY",
	} {
		if _, problems := sqlfile.Parse("test", ddl+sql, nil); !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s: got %v, want an error with %q", sql, problems, want)
		}
	}
}

func TestLenientSyntax(t *testing.T) {
	const from = " FROM (SELECT NULLIF(n, 3) AS k, TIMESTAMP '2026-01-01 00:00:01' AS ts FROM (VALUES (1), (2), (3)) AS v (n)) AS t"
	const second = "INTERVAL '1' SECOND"
	const hop = "WITH w AS (SELECT *" + from + ") SELECT COUNT(*) FROM TABLE(HOP(TABLE w, DESCRIPTOR(ts), step => " + second + ", size => 2 * " + second + "))"
	for sql, want := range map[string]string{
		"SELECT SUM(k) RESPECT NULLS, MAX(ABS(k RESPECT NULLS) RESPECT NULLS)" + from: "3, 2",
		"SELECT COUNT(t.*)" + from: "3",
		hop:                        "6",
		"CREATE TABLE a (k INT); CREATE TABLE b LIKE a (INCLUDING COMMENTS); SELECT 1": "1",
	} {
		t.Run(sql, func(t *testing.T) { requireRows(t, inBatchMode+sql, []string{want}) })
	}
}

func TestValuesThatAreEasilyLost(t *testing.T) {
	const reals = "WITH r (id, x) AS (SELECT id, IF(v < 0, SQRT(v), v * IF(id = 2, -1, 1)) FROM (VALUES (1, -1E0), (2, 0E0), (3, 0E0)) AS t (id, v)) "
	for sql, want := range map[string]string{
		"SELECT (NULLIF(1, 1), 3) <> (1, 3) AS a, (NULLIF(1, 1), 3) <> (1, 4) AS b":                                   "null, true",
		"SELECT k, GROUP_ID() AS g FROM (VALUES (1)) AS t (k) GROUP BY GROUPING SETS ((k), (), (k))":                  "1, 0|1, 1|null, 0",
		"SELECT k FROM (VALUES (1), (2)) AS t (k) ORDER BY k DESC FETCH FIRST ROW ONLY":                               "2",
		"SELECT `upper`('a') AS v, `SUM`(k) AS s FROM (VALUES (1), (2)) AS t (k) GROUP BY NULL ORDER BY NULL LIMIT 1": `"A", 3`,
		"SELECT LAG(k) OVER (PARTITION BY NULL ORDER BY NULL) AS v FROM (VALUES (1), (1)) AS t (k)":                   "null|1",
		"SELECT TRIM(LEADING ' a ') AS v": `"a "`,
		"SELECT o.t.x FROM (SELECT CAST(ROW(ROW(1)) AS ROW<t ROW<x INT>>) AS o), (SELECT 2 AS x) AS t": "1",

		"SELECT CAST(TIME '10:20:30.5' AS STRING) AS a, CAST(CAST('10:20:30.567' AS TIME(2)) AS STRING) AS b":     `"10:20:30.5", "10:20:30.56"`,
		"SELECT TIME '10:20:30.5' > TIME '10:20:30' AS a, CAST(TIME '10:20:30.5' AS TIME) = TIME '10:20:30' AS b": "true, true",
		"SELECT CAST(t AS STRING) AS v FROM (VALUES (TIME '10:20:30.5') UNION VALUES (TIME '10:20:30')) AS x (t)": `"10:20:30.0"|"10:20:30.5"`,
		"SELECT CAST(TIME '10:20:30.5' + INTERVAL '0.25' SECOND AS STRING) LIKE '10:20:30.7%' AS v":               "true",

		// Row 1 is NaN, and row 2 is a negative zero.
		reals + "SELECT a.id, b.id AS partner FROM r AS a LEFT JOIN r AS b ON a.x = b.x":                                      "1, null|2, 2|2, 3|3, 2|3, 3",
		reals + "SELECT id FROM r WHERE x < ALL (SELECT id FROM r)":                                                           "2|3",
		reals + "SELECT id FROM r WHERE x NOT IN (SELECT x FROM r)":                                                           "1",
		reals + "SELECT a.x IS DISTINCT FROM b.x AS v FROM r AS a JOIN r AS b ON a.x IS NOT DISTINCT FROM b.x WHERE a.id = 1": "false",
		reals + "SELECT id, (SELECT COUNT(*) FROM r AS b WHERE b.x = a.x) AS n FROM r AS a":                                   "1, 0|2, 2|3, 2",
	} {
		for _, mode := range []string{"", inBatchMode} {
			t.Run(mode+sql, func(t *testing.T) { requireRows(t, mode+sql, strings.Split(want, "|")) })
		}
	}
}

func TestAStateTTLHintOfZeroDisablesTheTTL(t *testing.T) {
	graph, err := jobGraph(sales+"SET 'table.exec.state.ttl' = '1 h'; SELECT /*+ STATE_TTL('sales' = '0') */ city, COUNT(*) FROM sales GROUP BY city", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range graph.Operators() {
		for _, s := range o.State {
			if s.TTLMs != 0 {
				t.Errorf("state %s of %s has a TTL of %d ms", s.Name, o.ID, s.TTLMs)
			}
		}
	}
}

func TestSettingsApplyToTheWholeScript(t *testing.T) {
	const tokyo, first, second = "SET 'table.local-time-zone' = 'Asia/Tokyo';", "CREATE MATERIALIZED VIEW v AS SELECT city FROM sales;", "SELECT city FROM sales;"
	const ttl = "SET 'table.exec.state.ttl' = '1 h';"
	for script, rejected := range map[string]bool{
		first + tokyo + second: true, first + tokyo: true, first + ttl + second: false, first + inBatchMode + second: true,
		tokyo + first + tokyo + second: false, first + second + ttl: false,
	} {
		if _, problems := sqlfile.Parse("test", sales+script, nil); strings.Contains(fmt.Sprint(problems), "whole script") != rejected {
			t.Errorf("%s: got %v, want an error: %t", script, problems, rejected)
		}
	}
	requireRows(t, `CREATE TABLE t (n INT, h AS HOUR(TO_TIMESTAMP_LTZ(0, 3))) WITH ('connector' = 'datagen', 'number-of-rows' = '1');`+tokyo+"SELECT h FROM t", []string{"9"})
}

func TestDerivedTableDefinitions(t *testing.T) {
	file := fmt.Sprintf("WITH ('connector' = 'file', 'path' = '%s/t.json', 'format' = 'json')", t.TempDir())
	if _, err := run(t, "CREATE TABLE t (extra INT, a BIGINT) "+file+" AS SELECT 1 AS a, 2 AS b"); err != nil {
		t.Fatal(err)
	}
	requireRows(t, "CREATE TABLE base (extra INT, a INT, b INT, c AS a + b); CREATE TABLE t "+file+" LIKE base (EXCLUDING ALL INCLUDING GENERATED); SELECT * FROM t",
		[]string{"null, 1, 2, 3"})
}

func TestANullMapKeyIsADeadLetter(t *testing.T) {
	got, err := run(t, "SELECT ARRAY[MAP[NULLIF(k, 1), 5]] AS m FROM (VALUES (1), (2)) AS t (k)")
	if err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(got.rows) != `[[{"2":5}]]` || len(got.dead) != 1 || !strings.Contains(got.dead[0], "NULL key") {
		t.Errorf("rows %q and dead letters %q, want a dead letter for k = 1 only", got.rows, got.dead)
	}
}
