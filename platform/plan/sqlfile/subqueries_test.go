package sqlfile_test

import (
	"slices"
	"strings"
	"testing"
)

// The expected rows follow from the SQL standard.
func TestSubqueriesAndGuards(t *testing.T) {
	const tables = `WITH a (id, k, v) AS (VALUES (1, 1, 0), (2, 2, 5), (3, CAST(NULL AS INT), 5)),
		b (id, k) AS (VALUES (1, 1), (2, 1), (5, CAST(NULL AS INT))) `
	for sql, want := range map[string]string{
		"SELECT a.id, n FROM a LEFT JOIN LATERAL (SELECT COUNT(*) AS n FROM b WHERE b.k = a.k) AS l ON TRUE": "1, 2|2, 0|3, 0",
		"SELECT a.id, n FROM a, LATERAL (SELECT MAX(b.id) AS n FROM b WHERE b.k = a.k) AS l":                 "1, 2|2, null|3, null",
		"SELECT id, (SELECT b.id FROM b WHERE b.k = a.k) AS n FROM a WHERE id > 1":                           "2, null|3, null",
		"SELECT id, (SELECT b.id FROM b WHERE b.k = a.k ORDER BY b.id DESC LIMIT 1) AS n FROM a":             "1, 2|2, null|3, null",
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = a.k LIMIT 1)":                            "1",
		"SELECT id FROM a WHERE id = 1 OR NOT EXISTS (SELECT MAX(k) FROM b WHERE id > 100)":                  "1",
		"SELECT SUM(10 / v) FILTER (WHERE v <> 0) AS x, COUNT(*) AS n FROM a":                                "4, 3",

		"SELECT a.id, l.id AS b FROM a, LATERAL (SELECT id FROM b WHERE b.k = a.k ORDER BY id LIMIT 1) AS l": "1, 1",

		"SELECT COUNT(*) AS n FROM a WHERE EXISTS (SELECT 1 FROM b LIMIT 0) UNION ALL VALUES (7)":     "0|7",
		"SELECT id FROM a WHERE EXISTS (SELECT DISTINCT k FROM b WHERE b.id > a.id LIMIT 1 OFFSET 1)": "1",
		"SELECT id FROM a WHERE id IN (SELECT DISTINCT id FROM b ORDER BY id LIMIT 1)":                "1",

		// The correlation reads a key that a grouping set omits.
		"SELECT a.id, l.* FROM a, LATERAL (SELECT b.k, COUNT(*) AS n FROM b WHERE b.k = a.k GROUP BY ROLLUP (b.k)) AS l": "1, 1, 2|1, null, 2|2, null, 0|3, null, 0",

		"SELECT id, LEAD(k, 1, id) OVER (ORDER BY id) AS n FROM a": "1, 2|2, null|3, 3",

		"SELECT (SELECT COUNT(*) FROM b WHERE b.id > a.id) AS n, SUM(v) AS s FROM a GROUP BY (SELECT COUNT(*) FROM b WHERE b.id > a.id)": "2, 0|1, 10",

		// An OVER function is compared with a subquery.
		"SELECT `rank`, RANK() OVER (ORDER BY `rank` DESC) IN (SELECT id FROM b) AS hit FROM (SELECT id AS `rank` FROM a)": "1, false|2, true|3, true",
		"SELECT id FROM a QUALIFY ROW_NUMBER() OVER (ORDER BY id DESC) NOT IN (SELECT id FROM b)":                          "1",

		// The outer alias is also the name of an inner column.
		"SELECT id FROM a AS k WHERE EXISTS (SELECT 1 FROM b WHERE b.k = k.id)": "1",

		// References to a query two levels up.
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = 1 AND NOT EXISTS (SELECT 1 FROM b AS c WHERE c.id = a.id AND c.k = b.k))": "3",
		"SELECT id, (SELECT SUM((SELECT COUNT(*) FROM b AS c WHERE c.id > a.id AND c.id >= b.id)) FROM b WHERE b.id >= a.id) AS n FROM a":     "1, 5|2, 2|3, 1",
		"SELECT id, (SELECT COUNT(c.id) FROM b LEFT JOIN b AS c ON c.k = b.k AND c.id = a.id) AS n FROM a":                                    "1, 2|2, 2|3, 0",

		// Subqueries in ON that read the right input.
		"SELECT a.id, b.id AS p FROM a JOIN b ON a.k = b.k AND b.id + a.id IN (SELECT id FROM a)":                             "1, 1|1, 2",
		"SELECT a.id, b.id AS p FROM a LEFT JOIN b ON a.id <= b.id AND b.id IN (SELECT c.id FROM a AS c WHERE c.v = a.v)":     "1, 1|2, 2|3, null",
		"SELECT a.id, b.id AS p FROM a RIGHT JOIN b ON a.id = b.id AND EXISTS (SELECT 1 FROM a AS c WHERE c.id = b.id + a.k)": "1, 1|null, 2|null, 5",

		// Subqueries in additional parentheses.
		"SELECT id FROM a WHERE id NOT IN (((SELECT id FROM b WHERE id > 9)))":                   "1|2|3",
		"SELECT id FROM a WHERE id IN ((SELECT id FROM b) EXCEPT (SELECT k FROM b))":             "2",
		"SELECT id FROM a WHERE id IN (((SELECT MIN(id) FROM b)) + 1, (SELECT COUNT(*) FROM b))": "2|3",

		// Aggregates of no rows.
		"SELECT id, n FROM a, (SELECT COUNT(*) AS n FROM b WHERE id > 100) AS t":                                  "1, 0|2, 0|3, 0",
		"SELECT id, n FROM a, (SELECT COUNT(*) AS n FROM b WHERE id > 1) AS t":                                    "1, 2|2, 2|3, 2",
		"SELECT id, k IN (SELECT MAX(k) FROM b WHERE id > 100) AS x FROM a":                                       "1, null|2, null|3, null",
		"SELECT id FROM a WHERE v IN (SELECT COUNT(DISTINCT k) FROM b WHERE id > 100)":                            "1",
		"SELECT id FROM a WHERE id = (SELECT COUNT(*) + 1 FROM b WHERE id > 100)":                                 "1",
		"SELECT id, (SELECT COALESCE(MAX(k), 7) FROM b WHERE id > 100) AS x FROM a WHERE id = 1":                  "1, 7",
		"SELECT COUNT(*) AS n FROM a UNION ALL SELECT COUNT(*) FROM b WHERE id > 100":                             "0|3",
		"SELECT k, COUNT(*) AS n, SUM(id) AS s, FIRST_VALUE(id) AS f FROM a WHERE id > 5 GROUP BY ROLLUP (k)":     "null, 0, null, null",
		"SELECT GROUPING(k, v) AS g, COUNT(*) FILTER (WHERE v = 0) AS n FROM a WHERE id > 5 GROUP BY CUBE (k, v)": "3, 0",
		"SELECT COUNT(*) AS n FROM a WHERE id > 5 GROUP BY GROUPING SETS ((), (k), ())":                           "0|0",
		"SELECT v, COUNT(*) AS n, AVG(id) AS m FROM a GROUP BY ROLLUP (v)":                                        "0, 1, 1|5, 2, 2|null, 3, 2",
		"SELECT v, COUNT(*) AS n FROM a GROUP BY v, ROLLUP (v)":                                                   "0, 1|0, 1|5, 2|5, 2",
		"SELECT id, (SELECT COUNT(*) FROM b WHERE b.k = a.k GROUP BY GROUPING SETS (())) AS n FROM a":             "1, 2|2, 0|3, 0",
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = a.k GROUP BY ROLLUP (b.k))":                   "1|2|3",

		// Aggregations without an aggregate function that is used.
		"SELECT 1 AS x FROM a HAVING TRUE":                                            "1",
		"SELECT 1 AS x FROM a GROUP BY ()":                                            "1",
		"SELECT 1 AS x FROM a GROUP BY GROUPING SETS ((), ())":                        "1|1",
		"SELECT x FROM (SELECT 1 AS x, COUNT(*) FROM a) AS t":                         "1",
		"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = a.k GROUP BY ())": "1|2|3",

		// Subqueries that would fail without their guards.
		"SELECT id FROM a WHERE v = 0 OR EXISTS (SELECT 1 FROM b WHERE b.id = 10 / a.v)":                              "1|2|3",
		"SELECT id FROM a WHERE v = 0 OR 15 / v IN (SELECT id FROM b)":                                                "1",
		"SELECT id FROM a WHERE v = 0 OR 25 / v NOT IN (SELECT k FROM b)":                                             "1",
		"SELECT id, CASE WHEN v <> 0 THEN (SELECT COUNT(*) FROM b WHERE b.id = 10 / a.v) END AS n FROM a":             "1, null|2, 1|3, 1",
		"SELECT id, IF(v = 0, -1, (SELECT MAX(b.id) FROM b WHERE b.id < 10 / a.v)) AS n FROM a":                       "1, -1|2, 1|3, 1",
		"SELECT id, COALESCE(NULLIF(v, 5), (SELECT b.id + 10 / a.v FROM b WHERE b.id = 5)) AS n FROM a":               "1, 0|2, 7|3, 7",
		"SELECT id, CASE WHEN k <> 1 THEN (SELECT b.id FROM b WHERE b.k = a.k) ELSE 0 END AS n FROM a":                "1, 0|2, null|3, 0",
		"SELECT id, CASE WHEN v > 9 THEN (SELECT id FROM b) ELSE 0 END AS n FROM a":                                   "1, 0|2, 0|3, 0",
		"SELECT SUM(CASE WHEN v <> 0 THEN (SELECT MAX(id) FROM b WHERE b.id = 10 / a.v) END) AS n FROM a":             "4",
		"SELECT v, CASE WHEN v <> 0 THEN (SELECT COUNT(*) FROM b WHERE b.id <= 10 / a.v) END AS n FROM a GROUP BY v":  "0, null|5, 2",
		"SELECT a.id FROM a JOIN b ON a.id = b.id AND (v = 0 OR EXISTS (SELECT 1 FROM b AS c WHERE c.id = 10 / a.v))": "1|2",
	} {
		for _, mode := range []string{"streaming", "batch"} {
			t.Run(mode+"/"+sql, func(t *testing.T) {
				requireRows(t, "SET 'execution.runtime-mode' = '"+mode+"';\n"+tables+sql, strings.Split(want, "|"))
			})
		}
	}
}

func TestRollupOfWindowColumnsHasOneTotal(t *testing.T) {
	requireRows(t, inBatchMode+`WITH t (ts) AS (VALUES (TIMESTAMP '2000-01-01 00:00:00'), (TIMESTAMP '2000-01-01 05:00:00'))
		SELECT GROUPING(window_start) AS g, COUNT(*) AS n FROM TABLE(TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' HOUR))
		GROUP BY ROLLUP ((window_start, window_end))`, []string{"0, 1", "0, 1", "1, 2"})
}

func TestGuardedScalarSubqueryFailsOnlyWhereItIsUsed(t *testing.T) {
	got, err := run(t, `SET 'execution.runtime-mode' = 'batch';
		WITH a (k) AS (VALUES (1), (2), (3)), b (id, k) AS (VALUES (1, 1), (2, 1), (3, 2), (4, 3), (5, 3))
		SELECT k, CASE WHEN k = 3 OR (SELECT COUNT(*) FROM b WHERE b.k = a.k) = 1 THEN (SELECT id FROM b WHERE b.k = a.k) END AS id FROM a`)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(got.rows)
	if !slices.Equal(got.rows, []string{"1, null", "2, 3"}) || len(got.dead) != 1 || !strings.Contains(got.dead[0], "a scalar subquery returned 2 rows") {
		t.Errorf("rows %q and dead letters %q, want a dead letter for k = 3 only", got.rows, got.dead)
	}
}

func TestTheLargestLimitAndOffsetDoNotOverflow(t *testing.T) {
	const query = inBatchMode + "SELECT id FROM (VALUES (1), (2), (3)) AS t (id) ORDER BY id "
	requireRows(t, query+"LIMIT 9223372036854775807 OFFSET 1", []string{"2", "3"})
	requireRows(t, query+"LIMIT 5 OFFSET 9223372036854775807", nil)
	requireRows(t, query+"OFFSET 9223372036854775807 ROWS", nil)
}

func TestACorrelatedSubqueryCanContainExceptAll(t *testing.T) {
	const sql = `WITH t (k, v) AS (VALUES (1, 7), (1, 7), (1, 7), (1, 8), (2, 7), (3, 9))
		SELECT k, (SELECT COUNT(*) FROM (SELECT v FROM t WHERE t.k = o.k EXCEPT ALL SELECT v FROM t WHERE t.k = o.k + 1)) AS n
		FROM (VALUES (1), (2), (4)) AS o (k)`
	for _, setting := range []string{"", inBatchMode} {
		requireRows(t, setting+sql, []string{"1, 3", "2, 1", "4, 0"})
	}
}
