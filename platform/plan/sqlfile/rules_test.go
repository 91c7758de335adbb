package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// These rules keep results correct for updates and late rows. Each expected result was calculated by hand, and would
// differ without its rule. The planner's tests check that changes reach a sink by its key and are never rebalanced.
func TestRulesForUpdatesAndLateRows(t *testing.T) {
	const (
		// The cities of people, each of whom moves once.
		moves = `{"id":1,"city":"Oslo","points":9,"at":"2026-03-01T10:00:10Z"}
{"id":2,"city":"Rome","points":5,"at":"2026-03-01T10:00:20Z"}
{"id":1,"city":"Rome","points":1,"at":"2026-03-01T10:00:50Z"}
{"id":2,"city":"Oslo","points":4,"at":"2026-03-01T10:03:00Z"}
`
		calls = `{"who":1,"call":"a","at":"2026-03-01T10:00:12Z"}
{"who":1,"call":"b","at":"2026-03-01T10:01:05Z"}
{"who":2,"call":"c","at":"2026-03-01T10:05:00Z"}
`
		late = `{"id":1,"city":"Oslo","points":0,"at":"2026-03-01T10:00:10Z"}
{"id":2,"city":"Oslo","points":2,"at":"2026-03-01T10:05:10Z"}
{"id":3,"city":"Oslo","points":3,"at":"2026-03-01T10:00:20Z"}
`
		newest = "(SELECT id, city, points, at FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY at DESC) AS place FROM moves) WHERE place = 1)"
	)
	folder := t.TempDir()
	for name, rows := range map[string]string{"moves": moves, "calls": calls, "late": late} {
		if err := os.WriteFile(filepath.Join(folder, name+".jsonl"), []byte(rows), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	table := func(name, columns string) string {
		return fmt.Sprintf("CREATE TABLE %s (%s, at TIMESTAMP_LTZ(3), WATERMARK FOR at AS at) WITH ('connector' = 'file', 'path' = '%s', 'format' = 'json');\n", name, columns, filepath.Join(folder, name+".jsonl"))
	}
	tables := table("moves", "id INT, city STRING, points INT") + table("late", "id INT, city STRING, points INT") + table("calls", "who INT, call STRING")
	for _, c := range []struct{ rule, sql, want string }{
		{"what a row was before reaches those who keep it by other columns",
			"SELECT city, COUNT(*) AS n, SUM(points) AS points FROM " + newest + " GROUP BY city", `"Oslo", 1, 4 | "Rome", 1, 1`},
		{"a row belongs to the window of the time that is asked for, though its partner came after that",
			`SELECT window_end, COUNT(*) AS n FROM TABLE(TUMBLE((SELECT moves.at, call FROM moves JOIN calls ON id = who AND calls.at BETWEEN moves.at AND moves.at + INTERVAL '30' SECOND),
				DESCRIPTOR(at), INTERVAL '1' MINUTE)) GROUP BY window_start, window_end`, `"2026-03-01T10:01:00", 2`},
		{"time does not outlive a join without bounds",
			"SELECT COUNT(*) AS n FROM TABLE(TUMBLE((SELECT moves.at FROM moves JOIN calls ON id = who), DESCRIPTOR(at), INTERVAL '1' MINUTE)) GROUP BY window_start, window_end", "column at is not a time attribute: it has no watermark"},
		{"the best of rows that change is chosen from all",
			"SELECT id, points FROM (SELECT id, points, ROW_NUMBER() OVER (ORDER BY points DESC) AS place FROM " + strings.Replace(newest, "FROM moves", "FROM moves WHERE points <> 4", 1) + ") WHERE place = 1", "2, 5"},
		{"a bound in time does not end rows that may still change",
			"SELECT m.id, call FROM " + newest + " AS m JOIN calls ON id = who AND calls.at BETWEEN m.at AND m.at + INTERVAL '5' MINUTE", `1, "b" | 2, "c"`},
		{"a join that is bounded on one side alone finds whatever comes",
			"SELECT moves.city, call FROM moves JOIN calls ON id = who AND calls.at > moves.at + INTERVAL '4' MINUTE", `"Rome", "c"`},
		{"what is by chance stays for as long as its row does",
			"SELECT COUNT(DISTINCT r) AS n, COUNT(*) AS rows_there FROM (SELECT RAND() AS r, points FROM " + newest + ")", "2, 2"},
		{"what is late does not depend on the rows that it comes with",
			"SELECT window_end, COUNT(*) AS n FROM TABLE(TUMBLE(TABLE late, DESCRIPTOR(at), INTERVAL '1' MINUTE)) GROUP BY window_start, window_end", `"2026-03-01T10:01:00", 1 | "2026-03-01T10:06:00", 1`},
		{"what has no value matters only where it is used",
			"SELECT id, CASE WHEN points = 0 THEN -1 ELSE 6 / points END AS n FROM late", "1, -1 | 2, 3 | 3, 2"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			for _, tasks := range []int{1, 3} {
				if tasks > 1 && strings.Contains(c.sql, "TABLE late") {
					continue // a row is late when all tasks have seen later ones
				}
				for _, pieces = range []int{0, 1} {
					out, err := run(t, fmt.Sprintf("SET 'execution.runtime-mode' = 'streaming';\nSET 'parallelism.default' = '%d';\n%s%s", tasks, tables, c.sql))
					got := fmt.Sprint(err)
					if err == nil {
						slices.Sort(out.rows)
						got = strings.Join(append(out.rows, out.dead...), " | ")
					}
					if got != c.want && (err == nil || !strings.Contains(got, c.want)) {
						t.Errorf("%d tasks, pieces of %d rows: %s\nwant %s", tasks, pieces, got, c.want)
					}
				}
			}
			pieces = 0
		})
	}
	// The same applies to the pairs of a join: the first person has two calls, and no points to divide by.
	for _, join := range []string{"JOIN", "LEFT JOIN"} {
		out, err := run(t, "SET 'execution.runtime-mode' = 'streaming';\n"+tables+"SELECT id, call FROM late "+join+" calls ON id = who AND 6 / points > who - 5")
		if err != nil || !slices.Contains(out.rows, `2, "c"`) || len(out.dead) != 2 || len(out.rows) != map[string]int{"JOIN": 1, "LEFT JOIN": 3}[join] {
			t.Errorf("%s: %v, %v", join, out, err)
		}
	}
	// A non-deterministic condition is evaluated once per row, so an accepted row is retracted when its successor arrives.
	for i := range 20 {
		mode := []string{"streaming", "batch"}[i%2]
		out, err := run(t, "SET 'execution.runtime-mode' = '"+mode+"';\n"+tables+"SELECT id, points FROM (SELECT id, points FROM "+newest+" AS m LEFT JOIN calls ON id = who GROUP BY id, points) WHERE RAND() < 0.5")
		if err != nil || slices.ContainsFunc(out.rows, func(row string) bool { return row != "1, 1" && row != "2, 4" }) {
			t.Fatalf("by chance there remain %v, %v", out, err)
		}
	}
}

// A keyed table requires only the latest row per key, so the current time is read last, over ordered rows.
func TestTheCurrentTimeIsComputedJustBeforeTheSink(t *testing.T) {
	const tables = `CREATE TABLE people (id INT, name STRING) WITH ('connector' = 'topic', 'topic' = 'people', 'format' = 'json');
CREATE TABLE seen (id INT, name STRING, n BIGINT, at TIMESTAMP_LTZ(3), PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'seen');
`
	for sql, want := range map[string]string{
		"SELECT id, 'all', COUNT(*), NOW() FROM people GROUP BY id":                                             "source group calc sink",
		"SELECT a.id, b.name, 1, NOW() FROM people AS a LEFT JOIN people AS b ON a.id = b.id":                   "source calc calc equijoin calc rank calc sink",
		"SELECT id, 'all', n, NOW() FROM (SELECT id, COUNT(*) AS n FROM people GROUP BY id) WHERE RAND() < 0.5": "source group calc newest calc sink",
	} {
		script, problems := sqlfile.Parse("test", tables+"INSERT INTO seen "+sql, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		plan, problems := planner.Make(script.File, world{})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		var kinds []string
		for i := range plan.Graph.Stages {
			for _, op := range plan.Graph.Stages[i].Operators {
				if !planner.IsDeadLetters(op.ID) {
					kinds = append(kinds, op.Kind)
				}
			}
		}
		if got := strings.Join(kinds, " "); got != want {
			t.Errorf("%s is %s, want %s", sql, got, want)
		}
	}
}
