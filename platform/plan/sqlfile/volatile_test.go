package sqlfile_test

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Each query has the expected rows only if every written call has one value per row.
func TestANonDeterministicCallHasOneValuePerRow(t *testing.T) {
	const tables = `WITH s (x) AS (VALUES (1), (2), (3)), ten (d) AS (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)),
		many AS (SELECT a.d * 10 + b.d AS n FROM ten AS a, ten AS b), r AS (SELECT x, 100 + RAND_INTEGER(1000000) AS a FROM s),
		one AS (SELECT UUID() AS u), literal (u) AS (VALUES (UUID())), pairs AS (SELECT a.d AS p, b.d AS q FROM ten AS a JOIN ten AS b ON RAND() < 0.5) `
	for sql, want := range map[string]string{
		// Copies of a subplan.
		"SELECT x, (SELECT COUNT(*) FROM s WHERE s.x < r.a) AS c FROM r":                                                                "1, 3|2, 3|3, 3",
		"SELECT (SELECT MAX(s.x + r.a) FROM s) - a + x AS c FROM r":                                                                     "4|5|6",
		"SELECT x, y FROM r, LATERAL (SELECT s.x AS y FROM s WHERE s.x < r.a ORDER BY s.x LIMIT 1)":                                     "1, 1|2, 1|3, 1",
		"SELECT x FROM r WHERE x > 1 AND 3 = (SELECT COUNT(*) FROM s WHERE s.x < r.a)":                                                  "2|3",
		"SELECT r.x FROM r JOIN s ON r.x = s.x AND 3 = (SELECT COUNT(*) FROM s AS t WHERE t.x < r.a)":                                   "1|2|3",
		"SELECT SUM((SELECT COUNT(*) FROM s WHERE s.x < r.a)) AS n FROM r":                                                              "9",
		"SELECT SUM(IF(x IS NULL, -t, t)) AS d FROM (SELECT x, SUM(a) AS t FROM r GROUP BY ROLLUP (x))":                                 "0",
		"SELECT COUNT(DISTINCT u) AS n FROM (SELECT x, u FROM (SELECT x, UUID() AS u FROM s) GROUP BY CUBE (x, u))":                     "3",
		"SELECT COUNT(*) AS n, COUNT(f) AS m FROM (SELECT k IN (SELECT x FROM s) AS f FROM (SELECT n, RAND_INTEGER(6) AS k FROM many))": "100, 100",
		"SELECT COUNT(*) AS n, COUNT(f) AS m FROM (SELECT RAND_INTEGER(6) IN (SELECT x FROM s) AS f FROM many)":                         "100, 100",
		"SELECT COUNT(*) AS n FROM many WHERE 1 + RAND_INTEGER(3) IN (SELECT x FROM s)":                                                 "100",
		"SELECT COUNT(*) AS n FROM many WHERE 1 + RAND_INTEGER(3) NOT IN (SELECT x FROM s)":                                             "0",
		"SELECT x, (SELECT COUNT(*) FROM s WHERE o.t IS NOT NULL OR s.x = 0) AS c FROM (SELECT x, NOW() AS t FROM s) AS o":              "1, 3|2, 3|3, 3",

		// Several references to a WITH query.
		"SELECT p.x FROM r AS p JOIN r AS q ON p.a = q.a AND p.x = q.x WHERE q.x > 1":    "2|3",
		"SELECT COUNT(*) AS n FROM (SELECT a FROM r WHERE x = 1 EXCEPT SELECT a FROM r)": "0",
		"SELECT p.u = q.u AS same FROM one AS p, one AS q":                               "true",
		"SELECT p.u = q.u AS same FROM literal AS p, literal AS q":                       "true",
		"SELECT (SELECT COUNT(*) FROM pairs) - (SELECT SUM(1 + p - p) FROM pairs) AS d":  "0",

		// Copies of an expression.
		"SELECT COUNT(*) AS n FROM many WHERE RAND_INTEGER(2) IN (0, 1)":                          "100",
		"SELECT COUNT(*) AS n FROM many WHERE RAND() BETWEEN 0.6 AND 0.4":                         "0",
		"SELECT COUNT(*) AS n FROM many JOIN s ON n > x AND RAND() BETWEEN 0.6 AND 0.4":           "0",
		"SELECT SUM(CASE RAND_INTEGER(2) WHEN 0 THEN 1 WHEN 1 THEN 1 END) AS n FROM many":         "100",
		"SELECT COUNT(*) AS n FROM many WHERE NULLIF(RAND_INTEGER(2), 0) = 0":                     "0",
		"SELECT COUNT(*) AS n FROM many WHERE n < 50 OR (RAND_INTEGER(2), 1) IN ((0, 1), (1, 1))": "100",
		"SELECT COUNT(*) AS n FROM (SELECT RAND_INTEGER(2) AS k FROM many) WHERE k = 0 OR k = 1":  "100",

		// Calls that are written twice are independent.
		"SELECT COUNT(DISTINCT u) AS n FROM (SELECT UUID() AS u FROM s UNION ALL SELECT UUID() AS u FROM s)":              "6",
		"SELECT COUNT(DISTINCT u) AS n FROM (SELECT * FROM one UNION ALL SELECT * FROM one UNION ALL SELECT UUID() AS u)": "2",
		"SELECT COUNT(*) AS n FROM many WHERE UUID() = UUID()":                                                            "0",
	} {
		for _, mode := range []string{"streaming", "batch"} {
			if mode == "streaming" && want == "0" && strings.HasPrefix(sql, "SELECT COUNT") {
				continue // the aggregate of an empty stream has no row
			}
			t.Run(mode+"/"+sql, func(t *testing.T) {
				requireRows(t, "SET 'execution.runtime-mode' = '"+mode+"';\n"+tables+sql, strings.Split(want, "|"))
			})
		}
	}
}

func TestCallsThatCannotBeSharedAreReported(t *testing.T) {
	const tables = "WITH s (x) AS (VALUES (1), (2)) "
	for sql, want := range map[string]string{
		"SELECT EXISTS (SELECT 1 FROM s WHERE s.x < RAND() * o.x) FROM s AS o":                          "function RAND more than once per row",
		"SELECT (SELECT COUNT(*) FROM s WHERE o.t IS NULL OR x = 1) FROM (SELECT PROCTIME() AS t) AS o": "processing-time attribute t",
	} {
		if _, problems := sqlfile.Parse("test", tables+sql, nil); len(problems) != 1 || !strings.Contains(problems[0].Message, want) {
			t.Errorf("%s: got %v, want %q", sql, problems, want)
		}
	}
}
