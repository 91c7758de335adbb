package sqlfile_test

import (
	"fmt"
	"strconv"
	"strings"
)

// dimension is a way in which a script can grow.
type dimension struct {
	name string
	size int                // it is also planned at 10 and 100 times this size
	sql  func(n int) string // over the table t (a INT, b INT, s STRING)
}

const growthTable = "CREATE TABLE t (a INT, b INT, s STRING) WITH ('connector' = 'datagen', 'number-of-rows' = '1');\n"

// series joins n copies of a pattern, in which # is the number of the copy, from 1, and @ is that of the preceding one.
func series(n int, pattern, separator string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.NewReplacer("#", strconv.Itoa(i+1), "@", strconv.Itoa(i)).Replace(pattern)
	}
	return strings.Join(parts, separator)
}

// nest puts inner into the place of the $ of a pattern n times.
func nest(n int, pattern, inner string) string {
	before, after, _ := strings.Cut(pattern, "$")
	return series(n, before, "") + inner + series(n, after, "")
}

// list returns a dimension whose script contains a series in the place of its $.
func list(name string, size int, script, pattern, separator string) dimension {
	return dimension{name, size, func(n int) string {
		return strings.NewReplacer("$", series(n, pattern, separator), "#", strconv.Itoa(n)).Replace(script)
	}}
}

// nesting returns a dimension whose script contains a nested pattern in the place of its $.
func nesting(name string, size int, script, pattern, inner string) dimension {
	return dimension{name, size, func(n int) string { return strings.ReplaceAll(script, "$", nest(n, pattern, inner)) }}
}

// recode is a simple CASE that adds 1 to the numbers from 0 to 9.
var recode = "CASE $" + series(10, " WHEN @ THEN #", "") + " END"

func expressionDimensions() []dimension {
	const value, condition = "SELECT $ FROM t", "SELECT a FROM t WHERE $"
	return []dimension{
		list("terms of a sum", 120, value, "a", " + "),
		list("constant terms", 300, value, "#", " + "),
		list("concatenation", 100, value, "s", " || "),
		list("terms over keys", 100, "SELECT $ FROM t GROUP BY a", "a", " + "),
		list("terms over aggregates", 100, value, "SUM(a)", " + "),
		list("terms of a key", 100, "SELECT $ FROM t GROUP BY $", "a", " + "),
		list("terms in an aggregate", 100, "SELECT b, SUM($) FROM t GROUP BY b", "a", " + "),
		list("AND", 80, condition, "a <> #", " AND "),
		list("OR", 80, condition, "a = #", " OR "),
		list("OR with a common conjunct", 60, condition, "b = 0 AND a = #", " OR "),
		list("negated OR", 80, "SELECT a FROM t WHERE NOT ($)", "a = #", " OR "),
		list("OR in a join", 30, "SELECT x.a FROM t x JOIN t y ON x.s = y.s AND ($)", "x.a = # AND y.b = #", " OR "),
		list("IN list", 100, "SELECT a FROM t WHERE a IN ($)", "#", ", "),
		list("long IN list", 2500, "SELECT a FROM t WHERE a IN ($)", "#", ", "),
		list("IN list of rows", 40, "SELECT a FROM t WHERE (a, b) IN ($)", "(#, @)", ", "),
		list("array items", 200, "SELECT ARRAY[$] FROM t", "a", ", "),
		list("COALESCE arguments", 100, "SELECT COALESCE($) FROM t", "a + #", ", "),
		list("searched CASE branches", 80, "SELECT CASE $ END FROM t", "WHEN a = # THEN @", " "),
		list("simple CASE branches", 50, "SELECT CASE a + b $ END FROM t", "WHEN # THEN @", " "),
		list("chained casts", 100, "SELECT a$ FROM t", "::BIGINT::INT", ""),
		nesting("nested simple CASE", 3, value, recode, "a"),
		nesting("nested simple CASE over an aggregate", 3, "SELECT $ FROM t GROUP BY b", recode, "SUM(a)"),
		nesting("nested simple CASE in a filter", 3, "SELECT a FROM t WHERE $ > 1", recode, "a"),
		nesting("nested simple CASE over a subquery", 1, value, recode, "(SELECT MAX(b) FROM t)"),
		nesting("nested simple CASE over RAND", 1, value, recode, "RAND_INTEGER(3)"),
		nesting("nested ELSE", 15, value, "CASE WHEN a = # THEN b ELSE $ END", "a"),
		nesting("nested THEN for several values", 7, value, "CASE a WHEN 1, 2 THEN $ END", "b"),
		nesting("nested COALESCE", 15, value, "COALESCE($, b)", "a"),
		nesting("nested NULLIF", 8, value, "NULLIF($, #)", "a"),
		nesting("nested BETWEEN", 4, value, "($ BETWEEN FALSE AND TRUE)", "(a > 1)"),
		nesting("nested IN", 6, value, "($ IN (TRUE, b > #))", "(a > 1)"),
		nesting("nested functions", 15, value, "ABS($ - #)", "a"),
		nesting("nested AND and OR", 8, condition, "(a = # OR b = # AND $)", "a > 0"),
	}
}

func relationDimensions() []dimension {
	const views, with = "CREATE VIEW v0 AS SELECT a, b FROM t; $; SELECT * FROM v#", "WITH v0 AS (SELECT a, b FROM t), $ SELECT * FROM v#"
	return []dimension{
		list("columns", 90, "SELECT $ FROM t", "a + # AS c#", ", "),
		list("aggregates", 9, "SELECT b, $ FROM t GROUP BY b", "SUM(a + #)", ", "),
		list("keys", 20, "SELECT $ FROM t GROUP BY $", "a + #", ", "),
		list("OVER functions", 9, "SELECT $ FROM t", "SUM(a + #) OVER (PARTITION BY b)", ", "),
		list("VALUES", 100, "SELECT * FROM (VALUES $)", "(#, 'x')", ", "),
		list("computed columns", 50, "CREATE TABLE c (a INT, $) WITH ('connector' = 'datagen'); SELECT * FROM c", "c# AS a + #", ", "),
		list("grouping sets", 20, "SELECT a, COUNT(*) FROM t GROUP BY GROUPING SETS ($)", "(a, b)", ", "),
		list("ROLLUP", 30, "SELECT COUNT(*) FROM t GROUP BY ROLLUP ($)", "a + #", ", "),
		list("CUBE", 2, "SELECT COUNT(*) FROM t GROUP BY CUBE ($)", "a + #", ", "),
		list("UNION ALL", 14, "$", "SELECT a + # FROM t", " UNION ALL "),
		list("UNION", 10, "$", "SELECT a + # FROM t", " UNION "),
		list("joins", 15, "SELECT x0.a FROM t x0 $", "JOIN t x# ON x#.a = x@.b", " "),
		list("outer joins", 15, "SELECT x0.a FROM t x0 $", "LEFT JOIN t x# ON x#.a = x0.a", " "),
		list("interval joins", 3, "CREATE TABLE w (a INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'datagen'); SELECT x0.a FROM w x0 $",
			"JOIN w x# ON x#.a = x@.a AND x#.ts BETWEEN x@.ts AND x@.ts + INTERVAL '1' SECOND", " "),
		list("joins by commas", 15, "SELECT x0.a FROM t x0, $", "t x#", ", "),
		list("EXISTS as conditions", 10, "SELECT a FROM t WHERE $", "EXISTS (SELECT 1 FROM t x WHERE x.b = t.a + #)", " AND "),
		list("scalar subqueries", 8, "SELECT $ FROM t", "(SELECT MAX(a + #) FROM t)", ", "),
		list("EXISTS as values", 1, "SELECT $ FROM t", "EXISTS (SELECT 1 FROM t x WHERE x.b = t.a + #)", ", "),
		list("IN subqueries as values", 1, "SELECT * FROM (SELECT b, $ FROM t) WHERE b > 0", "a IN (SELECT b + # FROM t)", ", "),
		nesting("nested subqueries in FROM", 9, "$", "SELECT a + 1 AS a, b FROM ($)", "SELECT * FROM t"),
		nesting("nested IN subqueries", 6, "$", "SELECT a FROM t WHERE b IN ($)", "SELECT a FROM t"),
		nesting("nested scalar subqueries", 6, "$", "SELECT MAX(a) + ($) FROM t", "SELECT MAX(a) FROM t"),
		{"nested correlated subqueries", 2, func(n int) string {
			return "SELECT a FROM t t0 WHERE " + series(n, "a > (SELECT MAX(a) FROM t t# WHERE t#.b < t0.b AND t#.s < t@.s AND ", "") + "TRUE" + strings.Repeat(")", n)
		}},
		nesting("doubled columns", 2, "$", "SELECT *, * FROM ($)", "SELECT * FROM t"),
		list("doubled fields", 3, "WITH v0 AS (SELECT a FROM t), $ TABLE v# UNION ALL TABLE v#", "v# AS (SELECT ROW(a, a) AS a FROM v@)", ", "),
		list("layers of views", 50, views, "CREATE VIEW v# AS SELECT a + 1 AS a, b FROM v@", "; "),
		list("layers of views that filter", 50, views, "CREATE VIEW v# AS SELECT a, b FROM v@ WHERE b <> #", "; "),
		list("layers of views that read a column twice", 40, views, "CREATE VIEW v# AS SELECT a + a AS a, b FROM v@", "; "),
		list("layers of views that are read twice", 2, views, "CREATE VIEW v# AS SELECT * FROM v@ UNION ALL SELECT * FROM v@", "; "),
		list("layers of WITH", 50, with, "v# AS (SELECT a + 1 AS a, b FROM v@)", ", "),
		list("layers of WITH that filter", 50, with, "v# AS (SELECT a, b FROM v@ WHERE b <> #)", ", "),
		list("layers of WITH that aggregate", 12, with, "v# AS (SELECT a, SUM(b) AS b FROM v@ GROUP BY a)", ", "),
		list("layers of WITH that are read twice", 3, with, "v# AS (SELECT x.a, y.b FROM v@ x JOIN v@ y ON x.a = y.a)", ", "),
		list("layers of WITH that are not read", 50, "WITH v0 AS (SELECT a FROM t), $ SELECT a FROM t", "v# AS (SELECT a + 1 AS a FROM v@)", ", "),
		list("views that are not read", 50, "$; SELECT a FROM t", "CREATE VIEW v# AS SELECT a + # FROM t", "; "),
		list("materialized views", 10, "$", "CREATE MATERIALIZED VIEW v# AS SELECT a, SUM(b + #) FROM t GROUP BY a", "; "),
		list("statements with one sink", 16, "CREATE TABLE o (a INT) WITH ('connector' = 'blackhole'); $", "INSERT INTO o SELECT a + # FROM t", "; "),
		list("statements", 20, "$", "CREATE TABLE o# (a INT) WITH ('connector' = 'blackhole'); INSERT INTO o# SELECT a + # FROM t", "; "),
	}
}

func (d dimension) script(n int) string {
	mode := "streaming"
	if strings.Contains(d.sql(1), "OVER") {
		mode = "batch"
	}
	return fmt.Sprintf("SET 'execution.runtime-mode' = '%s';\n%s%s", mode, growthTable, d.sql(n))
}
