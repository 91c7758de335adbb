package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// fileTables creates a table with the columns id, n and s for each JSON text.
func fileTables(t *testing.T, contents map[string]string) (ddl string) {
	t.Helper()
	folder := t.TempDir()
	for name, rows := range contents {
		path := filepath.Join(folder, name+".jsonl")
		if err := os.WriteFile(path, []byte(rows), 0o600); err != nil {
			t.Fatal(err)
		}
		ddl += fmt.Sprintf("CREATE TABLE %s (id INT, n INT, s STRING) WITH ('connector' = 'file', 'path' = '%s', 'format' = 'json');\n", name, path)
	}
	return ddl
}

// streamTables are unbounded, with distinct column names.
const streamTables = `CREATE TABLE a (a1 INT, a2 INT, s STRING) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');
CREATE TABLE b (b1 INT, b2 INT) WITH ('connector' = 'topic', 'topic' = 'b', 'format' = 'json');
CREATE TABLE c (c1 INT, c2 INT) WITH ('connector' = 'topic', 'topic' = 'c', 'format' = 'json');
`

// oneLine formats a plan with a slash before each input, and without the columns of scans.
func oneLine(t *testing.T, script *sqlfile.Script, problems []pipelinespec.Problem) string {
	t.Helper()
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	tree := regexp.MustCompile(`(Scan \w+) \(.*\)| \*`).ReplaceAllString(strings.TrimSpace(script.Plans[0].Tree()), "$1")
	return regexp.MustCompile(`\n +`).ReplaceAllString(tree, " / ")
}

func TestRules(t *testing.T) {
	for _, c := range []struct{ name, sql, want string }{
		{"filter on the preserved side", "SELECT b2 FROM a LEFT JOIN b ON a1 = b1 AND b2 > 0 AND a2 > 0 WHERE s LIKE '%x'",
			"Join left keys[a1 = b1] on[a2 > 0] / Calc where[LIKE(s, '%x')] / Scan a / Calc where[b2 > 0] / Scan b"},
		{"filter that accepts padded rows", "SELECT a2 FROM a LEFT JOIN b ON a1 = b1 WHERE COALESCE(b2, 0) = 0",
			"Calc where[COALESCE(b2, 0) = 0] / Join left keys[a1 = b1] / Scan a / Scan b"},
		{"outer joins below an inner join", "SELECT a2 FROM a FULL JOIN b ON a1 = b1 JOIN c ON b2 = c2",
			"Join inner keys[b2 = c2] / Join right keys[a1 = b1] / Scan a / Scan b / Scan c"},
		{"transitive filters", "SELECT a2 FROM a, b, c WHERE a1 = b1 AND b1 = c1 AND 5 > c1",
			"Join inner keys[b1 = c1] / Join inner keys[a1 = b1] / Calc where[a1 < 5] / Scan a / Calc where[b1 < 5] / Scan b / Calc where[c1 < 5] / Scan c"},
		{"no transitive filter on a preserved side", "SELECT a2 FROM a LEFT JOIN b ON a1 = b1 AND b1 = 5",
			"Join left keys[a1 = b1] / Scan a / Calc where[b1 = 5] / Scan b"},
		{"common factors of OR", "SELECT s FROM a, b WHERE (a1 = b1 AND a2 = 1 AND b2 = 2) OR (b1 = a1 AND a2 = 3)",
			"Join inner keys[a1 = b1] on[a2 = 1 AND b2 = 2 OR a2 = 3] / Calc where[a2 = 1 OR a2 = 3] / Scan a / Scan b"},
		{"avoidable cross join", "SELECT s FROM a, b, c WHERE a1 = c1 AND b2 = c2",
			"Join inner keys[c2 = b2] / Join inner keys[a1 = c1] / Scan a / Scan c / Scan b"},
		{"grouping keys and unions", "SELECT * FROM (SELECT a1, COUNT(*) AS n FROM (SELECT a1 FROM a UNION ALL SELECT b1 FROM b) GROUP BY a1) WHERE a1 = 1 AND n > 2",
			"Calc where[count > 2] / Group by[a1_2] calls[COUNT()] / Union / Calc where[a1 = 1] / Scan a / Calc where[b1 = 1] / Scan b"},
		{"row number below a join", "SELECT b2 FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY a1 ORDER BY a2) AS r FROM a), b WHERE a1 = b1 AND 2 >= r AND a2 > 0",
			"Join inner keys[a1 = b1] / Calc where[a2 > 0] / Rank by[a1] order[a2] rows[1..2] / Scan a / Scan b"},
		{"non-deterministic filter", "SELECT s FROM a, b WHERE RAND() < a2 AND a1 = b1",
			"Calc where[RAND() < a2] / Join inner keys[a1 = b1] / Scan a / Scan b"},
		{"correlated aggregate", "SELECT s FROM a WHERE a2 < (SELECT 2 * MAX(b2) FROM b WHERE b1 = a1)",
			"Join inner keys[a1 = b1] on[a2 < EXPR$0] / Scan a / Group by[b1] calls[MAX(b2)] / Scan b"},
		{"temporal filters", lenient + "CREATE MATERIALIZED VIEW v AS SELECT s FROM a JOIN b ON a1 = b1 LEFT JOIN c ON a1 = c1 " +
			"WHERE TO_TIMESTAMP_LTZ(a2, 0) > NOW() AND TO_TIMESTAMP_LTZ(COALESCE(c2, 0), 0) < NOW()",
			"TemporalFilter where[bound_2 < CURRENT_TIMESTAMP()] / Join left keys[a1 = c1] / Join inner keys[a1 = b1] / " +
				"TemporalFilter where[bound > CURRENT_TIMESTAMP()] / Scan a / Scan b / Scan c"},
		{"NOT IN", "SELECT s FROM a WHERE a1 NOT IN (SELECT b1 FROM b)",
			"Join anti on[IS NULL(a1) OR null1] / Join anti keys[a1 = b1] / Scan a / Scan b / Group by[null1] / Scan b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			script, problems := sqlfile.Parse("test", streamTables+c.sql, nil)
			if got := oneLine(t, script, problems); got != c.want {
				t.Errorf("plan\n%s\nwant\n%s", got, c.want)
			}
		})
	}
}

// Row 2 of a would fail each condition, but the query as written never evaluates the condition for it.
func TestConditionsThatCanFailCauseNoNewDeadLetters(t *testing.T) {
	ddl := fileTables(t, map[string]string{
		"a": `{"id":1,"n":2,"s":"3"}` + "\n" + `{"id":2,"n":0,"s":"x"}` + "\n",
		"b": `{"id":1,"n":3,"s":"y"}` + "\n",
	})
	for sql, want := range map[string]string{
		"SELECT a.id FROM a JOIN b ON a.id = b.id WHERE 6 / a.n = 3":                                                "1",
		"SELECT a.id FROM a, b WHERE a.id = b.id AND CAST(a.s AS INT) = b.n":                                        "1",
		"SELECT a.id FROM a, b WHERE a.n > 0 AND CAST(a.s AS INT) = b.n":                                            "1",
		"SELECT a.id FROM a, b AS x, b WHERE a.id = b.id AND x.id = b.id AND 6 / a.n = x.n":                         "1",
		"SELECT id FROM a WHERE id IN (SELECT id FROM b) AND 6 / n = 3":                                             "1",
		"SELECT a.id FROM (SELECT id, 6 / n AS q FROM a WHERE n <> 0) AS a, b WHERE q = 3":                          "1",
		"SELECT n FROM (SELECT n FROM a GROUP BY n HAVING MAX(id) = 1) WHERE 6 / n = 3":                             "2",
		"SELECT COUNT(b.id) FROM a LEFT JOIN b ON a.n > 0 AND CAST(a.s AS INT) = b.n":                               "1",
		"SELECT a.id FROM a JOIN b ON a.id = b.id WHERE (6 / a.n = 3 AND b.n = 3) OR (6 / a.n = 1 AND b.n IS NULL)": "1",
	} {
		for _, mode := range []string{"streaming", "batch"} {
			t.Run(mode+"/"+sql, func(t *testing.T) {
				requireRows(t, "SET 'execution.runtime-mode' = '"+mode+"';\n"+ddl+sql, []string{want})
			})
		}
	}
}

func TestBatchJoinsAreOrderedBySize(t *testing.T) {
	rows := func(n int) string { return strings.Repeat(`{"id":1,"n":2,"s":"3"}`+"\n", n) }
	ddl := fileTables(t, map[string]string{"small": rows(10), "medium": rows(100), "large": rows(5000)})
	for _, from := range []string{"small, medium, large", "large, small, medium", "medium, large, small"} {
		script, problems := sqlfile.ParseOnce("test", ddl+"SELECT large.s FROM "+from+" WHERE large.n = medium.id AND medium.n = small.id", nil)
		got := regexp.MustCompile(` inner keys\[.*?\]`).ReplaceAllString(oneLine(t, script, problems), "")
		if want := "Join / Scan large / Join / Scan medium / Scan small"; got != want {
			t.Errorf("FROM %s is planned as %s, want %s", from, got, want)
		}
	}
}

func TestJoinWarnings(t *testing.T) {
	for sql, want := range map[string]string{
		"SELECT s FROM a, b WHERE a1 < b1":                                             "cross join, stores every row",
		"SELECT s FROM a, b WHERE a1 = b1":                                             "stores every row",
		"SELECT /*+ STATE_TTL('a' = '1h') */ s FROM a, b WHERE a1 = b1":                "stores every row",
		"SELECT /*+ STATE_TTL('a' = '1h', 'b' = '2h') */ s FROM a, b WHERE a1 = b1":    "",
		"SET 'table.exec.state.ttl' = '1 h'; SELECT s FROM a JOIN b ON a1 = b1":        "",
		"SET 'execution.runtime-mode' = 'batch'; SELECT s FROM a, b":                   "cross join",
		"SET 'execution.runtime-mode' = 'batch'; SELECT s FROM a, b WHERE a1 = b1":     "",
		"SELECT s FROM a WHERE a1 > (SELECT MAX(b1) FROM b)":                           "",
		"SELECT s FROM a WHERE a1 NOT IN (SELECT MAX(b2) FROM b GROUP BY b1)":          "",
		"SELECT s FROM a JOIN (SELECT b1, MAX(b2) AS m FROM b GROUP BY b1) ON a1 = b1": "",
	} {
		script, problems := sqlfile.Parse("test", streamTables+sql, nil)
		if len(problems) > 0 {
			t.Fatal(sql, problems)
		}
		found := regexp.MustCompile(`cross join|stores every row`).FindAllString(fmt.Sprint(script.File.Warnings), -1)
		if got := strings.Join(found, ", "); got != want {
			t.Errorf("%s: warnings %v, want %q", sql, script.File.Warnings, want)
		}
	}
}

func TestStateBounds(t *testing.T) {
	ddl, _ := timedTables(t)
	const ttl = "SET 'table.exec.state.ttl' = '1 h'; "
	for sql, want := range map[string]registry.StateBound{
		"SELECT k, SUM(id) FROM a GROUP BY k":                                                             registry.ByKeys,
		"SELECT k, COUNT(DISTINCT id) FROM a GROUP BY k":                                                  registry.Unbounded,
		ttl + "SELECT k, COUNT(DISTINCT id) FROM a GROUP BY k":                                            registry.ByTTL,
		"SELECT COUNT(*) FROM a GROUP BY SESSION(ts, INTERVAL '1' SECOND)":                                registry.ByWatermark,
		"SELECT COUNT(DISTINCT id) FROM a GROUP BY TUMBLE(ts, INTERVAL '1' SECOND)":                       registry.ByWatermark,
		"SELECT a.id FROM a JOIN b USING (k)":                                                             registry.Unbounded,
		ttl + "SELECT a.id FROM a JOIN b USING (k)":                                                       registry.ByTTL,
		"SELECT id FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY id) r FROM a) WHERE r <= 3": registry.ByKeys,
		"SELECT ROW_NUMBER() OVER (PARTITION BY k ORDER BY id) FROM a":                                    registry.Unbounded,
		"SELECT SUM(id) OVER (PARTITION BY k ORDER BY ts ROWS 3 PRECEDING) FROM a":                        registry.ByKeys,
		"SET 'execution.runtime-mode' = 'batch'; SELECT id FROM a ORDER BY k":                             registry.ByInput,
	} {
		graph, err := jobGraph(ddl+sql, nil)
		if err != nil {
			t.Fatal(sql, err)
		}
		if got := statefulOperators(graph); len(got) != 1 || !strings.HasSuffix(got[0], ": "+string(want)) {
			t.Errorf("%s: operators %q, want one that is bounded by %s", sql, got, want)
		}
	}
}
