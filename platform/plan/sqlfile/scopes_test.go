package sqlfile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// requireOutcomes runs queries in the given modes, or in both. An outcome lists the sorted rows, or is "!" and a part of the error or dead letter.
func requireOutcomes(t *testing.T, setup string, outcomes map[string]string, modes ...string) {
	t.Helper()
	if modes == nil {
		modes = []string{"batch", "streaming"}
	}
	for sql, want := range outcomes {
		for _, mode := range modes {
			out, err := runInto(t, "SET 'execution.runtime-mode' = '"+mode+"';"+setup+sql, &result{})
			got := fmt.Sprint("!", err)
			if err == nil && len(out.dead) > 0 {
				got = fmt.Sprint("!", out.dead)
			} else if err == nil {
				got = strings.ReplaceAll(strings.Join(slices.Sorted(slices.Values(out.rows)), "; "), `"`, "")
			}
			if part, fails := strings.CutPrefix(want, "!"); got != want && !(fails && strings.HasPrefix(got, "!") && strings.Contains(got, part)) {
				t.Errorf("%s in %s mode:\ngot  %s\nwant %s", sql, mode, got, want)
			}
		}
	}
}

const members = `CREATE VIEW t AS SELECT id, g, s, DATE '2026-01-02' AS d, CAST(ROW(id, s) AS ROW<x INT, y STRING>) AS r
FROM (VALUES (1, 1, '2026-01-02'), (2, 1, '2026-01-03'), (3, 2, '2026-01-01')) AS v (id, g, s);`

func TestAliasesSubscriptsAndNestedSubqueries(t *testing.T) {
	const sums = "WITH w AS (SELECT SUM(id) AS x FROM t u WHERE u.g = t.g AND u.id > 1) "
	requireOutcomes(t, members, map[string]string{
		"SELECT id, ROW_NUMBER() OVER (PARTITION BY g ORDER BY id DESC) AS n FROM t QUALIFY n = 1":  "2, 1; 3, 1",
		"SELECT g + 1 AS k, id FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY id) = 1":   "2, 1; 3, 3",
		"SELECT g, RANK() OVER (ORDER BY COUNT(*)) AS n FROM t GROUP BY g QUALIFY n + 1 = 2":        "2, 1",
		"SELECT g, COUNT(*) AS c FROM t GROUP BY g QUALIFY ROW_NUMBER() OVER (ORDER BY c DESC) = 1": "1, 2",
		"SELECT -id AS id FROM t QUALIFY ROW_NUMBER() OVER (ORDER BY id) = 1":                       "-1",
		"SELECT g, COUNT(*) AS c FROM t GROUP BY g ORDER BY -c LIMIT 1":                             "1, 2",

		"SELECT id, (" + sums + "SELECT x FROM w) FROM t":                                                   "1, 2; 2, 2; 3, 3",
		"SELECT id, x FROM t, LATERAL (" + sums + ", z AS (SELECT x + t.id AS x FROM w) SELECT x FROM z) l": "1, 3; 2, 4; 3, 6",
		"SELECT id FROM t WHERE EXISTS (" + sums + "SELECT 1 FROM t WHERE t.g IN (SELECT x FROM w))":        "1; 2",
		"SELECT (" + sums + "SELECT 7) FROM t":                                                              "7; 7; 7",

		"SELECT g, COUNT(*) FROM t GROUP BY (g, (d, g))":                      "1, 2; 2, 1",
		"SELECT g, COUNT(*) FROM t WHERE id = 3 GROUP BY (g, d), ROLLUP (id)": "2, 1; 2, 1",
		"SELECT id FROM t WHERE d = s OR s > d":                               "1; 2",
		"SELECT id FROM t WHERE CAST(d AS TIMESTAMP(3)) BETWEEN s AND s":      "1",
		"SELECT DISTINCT b.id FROM t a JOIN t b ON a.d = b.s":                 "1",
		"SELECT id FROM t WHERE s IN (SELECT d FROM t)":                       "1",
		"SELECT r['x'], r[2], ARRAY[r][1]['x'] FROM t WHERE id = 3":           "3, 2026-01-01, 3",
		"SELECT r[3] FROM t": "!a position from 1 to 2",

		"SELECT id FROM t WHERE (CASE WHEN id IN (SELECT g FROM t) THEN 5 ELSE 2 END) IN (SELECT g FROM t)":   "3",
		"SELECT id FROM t WHERE (SELECT MAX(id) FROM t u WHERE u.g = t.g) NOT IN (SELECT g FROM t) OR id = 1": "1; 3",
		"SELECT (SELECT MAX(id) FROM t) > ALL (SELECT g FROM t)":                                              "true",
	})
}

func TestGroupingSetsOfAnOuterColumn(t *testing.T) {
	lateral := func(items, keys string) string {
		return "SELECT z.* FROM t x, LATERAL (SELECT " + items + " FROM t o WHERE o.g = x.g GROUP BY " + keys + ") z WHERE x.id = 2"
	}
	requireOutcomes(t, members, map[string]string{
		lateral("x.g, GROUPING(x.g), COUNT(*)", "ROLLUP (x.g)"):    "1, 0, 2; null, 1, 2",
		lateral("x.id, o.g, SUM(o.id + x.id)", "CUBE (x.id, o.g)"): "2, 1, 7; 2, null, 7; null, 1, 7; null, null, 7",
		lateral("x.id, x.g, COUNT(*)", "x.id"):                     "2, 1, 2",
	})
}
