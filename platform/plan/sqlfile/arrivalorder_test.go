package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestProcessingTimeKeepsTheOrderOfArrival(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(path, []byte("k,v\n1,5\n1,9\n1,1\n1,7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ddl := "CREATE TABLE a (k INT, v INT, pt AS PROCTIME()) WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = '" + path + "');\n"
	first := func(order string) string {
		return "SELECT v FROM (SELECT v, ROW_NUMBER() OVER (PARTITION BY k ORDER BY " + order + ") AS n FROM x) WHERE n = 1"
	}
	for _, input := range []string{
		"SELECT * FROM a",
		"SELECT * FROM a WHERE k = 1 UNION ALL SELECT * FROM a WHERE k = 2",
		"SELECT k, w AS v, pt FROM a CROSS JOIN UNNEST(ARRAY[v]) AS u (w)",
		"SELECT k, v, pt FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) AS m FROM a) WHERE m <= 4",
	} {
		script := ddl + "CREATE VIEW x AS " + input + ";\n"
		for _, mode := range []string{"", inBatchMode} {
			requireRows(t, mode+script+first("pt"), []string{"5"})
			requireRows(t, mode+script+first("pt DESC"), []string{"7"})
			requireRows(t, mode+script+first("k, pt DESC"), []string{"7"})
			requireRows(t, mode+script+"SELECT v FROM x ORDER BY pt DESC LIMIT 1", []string{"7"})
		}
		const windows = "SELECT SUM(v) AS s FROM TUMBLE(TABLE x, DESCRIPTOR(pt), INTERVAL '1' HOUR) GROUP BY window_start, window_end"
		const sums = "SELECT SUM(v) OVER (PARTITION BY k ORDER BY pt ROWS 1 PRECEDING) AS s FROM x"
		requireRows(t, script+"SELECT SUM(s) AS total FROM ("+windows+")", []string{"22"})
		requireRows(t, script+sums, []string{"10", "14", "5", "8"})
		for _, sql := range []string{first("pt"), windows, sums} {
			if parsed, problems := sqlfile.Parse("test", script+sql, nil); len(problems) > 0 || parsed.Changes {
				t.Errorf("%s over %s is not append-only: %v", sql, input, problems)
			}
		}
	}
}

const recentEvents = inexact + `SET 'parallelism.default' = '4';
CREATE TABLE events (k INT, v INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'e');
CREATE TABLE latest (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'l');
CREATE VIEW recent AS SELECT * FROM events WHERE ts > NOW() - INTERVAL '1' HOUR;
`

func TestATemporalFilterRunsInOneTaskIfOrderMatters(t *testing.T) {
	const view, insert = "CREATE MATERIALIZED VIEW m AS ", "INSERT INTO latest "
	for _, c := range []struct {
		sql  string
		want int
	}{
		{view + "SELECT k, v FROM recent", 4},
		{insert + "SELECT k, SUM(v) FROM recent GROUP BY k", 4},
		{insert + "SELECT k, v FROM recent", 1},
		{view + "SELECT k, v FROM recent;" + insert + "SELECT k, v FROM recent", 1},
		{view + "SELECT k, LAST_VALUE(v) AS v FROM recent GROUP BY k", 1},
		{view + "SELECT k, v FROM recent QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1", 1},
	} {
		graph, err := jobGraph(recentEvents+c.sql, nil)
		if err != nil {
			t.Fatal(c.sql, err)
		}
		got := 0
		for stage, o := range graph.Operators() {
			if o.Kind == temporalfilter.Kind {
				got = max(got, stage.Parallelism)
			}
		}
		if got != c.want {
			t.Errorf("%s: parallelism %d, want %d", c.sql, got, c.want)
		}
	}
}

func TestAConditionOnTheCurrentTimeDoesNotReopenWindows(t *testing.T) {
	const from, by = " FROM TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '1' MINUTE) ", " BY k, window_start, window_end"
	const recent = " > NOW() - INTERVAL '1' HOUR "
	for sql, warns := range map[string]bool{
		"SELECT k, SUM(v)" + from + "WHERE ts" + recent + "GROUP" + by:                                                                     true,
		"SELECT k, v" + from + "WHERE ts" + recent + "QUALIFY ROW_NUMBER() OVER (PARTITION" + by + " ORDER BY v) = 1":                      true,
		"SELECT k, SUM(v) FROM SESSION(TABLE events PARTITION BY k, DESCRIPTOR(ts), INTERVAL '1' MINUTE) WHERE ts" + recent + "GROUP" + by: true,
		"SELECT k, SUM(v)" + from + "GROUP" + by + " HAVING window_start" + recent:                                                         false,
	} {
		script, problems := sqlfile.Parse("test", recentEvents+"INSERT INTO latest "+sql, nil)
		if len(problems) > 0 {
			t.Fatal(sql, problems)
		}
		if got := fmt.Sprint(script.File.Warnings); strings.Contains(got, "evaluated only when a row arrives") != warns {
			t.Errorf("%s: warnings %s", sql, got)
		}
	}
}

func TestAViewOrANewTableCanJoinOnTheCurrentTime(t *testing.T) {
	const join = " AS SELECT l.k FROM latest l JOIN events e ON l.k = e.k AND e.ts > NOW() - INTERVAL '1' HOUR;"
	for _, sql := range []string{"CREATE VIEW j" + join + "CREATE MATERIALIZED VIEW m AS SELECT * FROM j", "CREATE TABLE o WITH ('connector' = 'print')" + join} {
		graph, err := jobGraph(recentEvents+sql, nil)
		if err != nil || !strings.Contains(fmt.Sprint(statefulOperators(graph)), temporalfilter.Kind) {
			t.Errorf("%s has no temporal filter: %v", sql, err)
		}
	}
}

func TestAReplacedRowIsRemovedBeforeItsTimeConditionCanChange(t *testing.T) {
	const active = ", IF(ts > NOW(), v, 0) FROM "
	for sql, want := range map[string]string{
		"k" + active + "events WHERE v > 0":                     "rank temporal_filter rank",
		"k" + active + "(SELECT k + 1 AS k, v, ts FROM events)": "rank temporal_filter rank",
		"k + 1" + active + "events":                             "temporal_filter rank warning",
	} {
		sql = recentEvents + "INSERT INTO latest SELECT " + sql
		graph, err := jobGraph(sql, nil)
		if err != nil {
			t.Fatal(sql, err)
		}
		var got []string
		for _, o := range graph.Operators() {
			if o.Kind == rank.Kind || o.Kind == temporalfilter.Kind {
				got = append(got, o.Kind)
			}
		}
		if script, _ := sqlfile.Parse("test", sql, nil); strings.Contains(fmt.Sprint(script.File.Warnings), "overwrites any newer row") {
			got = append(got, "warning")
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", sql, got, want)
		}
	}
}
