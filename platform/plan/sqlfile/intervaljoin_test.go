package sqlfile_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// event is a row of the tables a, b and c. Its time is in seconds.
type event struct{ id, key, time int }

// timedTables creates three tables of events in time order, in a new directory.
func timedTables(t *testing.T) (ddl string, events [3][]event) {
	t.Helper()
	random, folder := rand.New(rand.NewPCG(1, 2)), t.TempDir()
	for i, name := range []string{"a", "b", "c"} {
		var lines strings.Builder
		for id, at := 0, 0; id < 60; id++ {
			at += random.IntN(4)
			e := event{id, random.IntN(3), at}
			events[i] = append(events[i], e)
			fmt.Fprintf(&lines, `{"id":%d,"k":%d,"ts":"2026-03-01 10:%02d:%02d"}`+"\n", e.id, e.key, at/60, at%60)
		}
		path := filepath.Join(folder, name+".jsonl")
		if err := os.WriteFile(path, []byte(lines.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		ddl += fmt.Sprintf("CREATE TABLE %s (id INT, k INT, ts TIMESTAMP(3), seen AS PROCTIME(), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) "+
			"WITH ('connector' = 'file', 'path' = '%s', 'format' = 'json');\n", name, path)
	}
	return ddl, events
}

// modelJoin returns the IDs of the results of a join in which b.ts - a.ts is between from and to seconds.
func modelJoin(kind string, a, b []event, from, to int) (rows []string) {
	matched := map[int]bool{}
	for _, l := range a {
		partners := slices.DeleteFunc(slices.Clone(b), func(r event) bool { return r.key != l.key || r.time-l.time < from || r.time-l.time > to })
		switch {
		case kind == "semi" || kind == "anti":
			if (len(partners) > 0) == (kind == "semi") {
				rows = append(rows, strconv.Itoa(l.id))
			}
			continue
		case len(partners) == 0 && (kind == "left" || kind == "full"):
			rows = append(rows, fmt.Sprintf("%d, null", l.id))
		}
		for _, r := range partners {
			rows, matched[r.id] = append(rows, fmt.Sprintf("%d, %d", l.id, r.id)), true
		}
	}
	for _, r := range b {
		if !matched[r.id] && (kind == "right" || kind == "full") {
			rows = append(rows, fmt.Sprintf("null, %d", r.id))
		}
	}
	return rows
}

// requireWatermarkBounds checks that a query is append-only and that the watermark bounds all its state.
func requireWatermarkBounds(t *testing.T, sql string) {
	t.Helper()
	graph, err := jobGraph(sql, nil)
	if err != nil {
		t.Fatal(err)
	}
	operators := statefulOperators(graph)
	if len(operators) == 0 || slices.ContainsFunc(operators, func(o string) bool { return !strings.HasSuffix(o, ": watermark") }) {
		t.Errorf("stateful operators %q, want only ones that the watermark bounds", operators)
	}
	if script, _ := sqlfile.Parse("test", sql, nil); script.Changes || len(script.File.Warnings) > 0 {
		t.Errorf("changelog %t, warnings %v", script.Changes, script.File.Warnings)
	}
}

func requireRows(t *testing.T, sql string, want []string) {
	t.Helper()
	got, err := run(t, sql)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(got.rows)
	slices.Sort(want)
	if !slices.Equal(got.rows, want) || len(got.dead) > 0 {
		t.Errorf("rows %q, dead letters %q, want %q", got.rows, got.dead, want)
	}
}

func TestIntervalJoinSpellings(t *testing.T) {
	ddl, events := timedTables(t)
	const (
		pairs  = "SELECT a.id, b.id AS partner FROM "
		within = "b.ts BETWEEN a.ts - INTERVAL '2' SECOND AND a.ts + INTERVAL '5' SECOND"
		on     = " b ON a.k = b.k AND " + within
		comma  = pairs + "a, b WHERE a.k = b.k AND "
	)
	for _, c := range []struct {
		kind     string
		from, to int
		sql      string
	}{
		{"inner", -2, 5, pairs + "a JOIN" + on},
		{"left", -2, 5, pairs + "a LEFT JOIN" + on},
		{"right", -2, 5, pairs + "a RIGHT JOIN" + on},
		{"full", -2, 5, pairs + "a FULL JOIN" + on},
		{"semi", -2, 5, "SELECT id FROM a WHERE EXISTS (SELECT * FROM b WHERE a.k = b.k AND " + within + ")"},
		{"semi", -2, 5, "SELECT id FROM a WHERE k IN (SELECT k FROM b WHERE " + within + ")"},
		{"anti", -2, 5, "SELECT id FROM a WHERE NOT EXISTS (SELECT * FROM b WHERE a.k = b.k AND " + within + ")"},
		{"semi", -2, 5, "SELECT id FROM a WHERE (SELECT COUNT(*) FROM b WHERE a.k = b.k AND " + within + ") > 0"},
		{"anti", -2, 5, "SELECT id FROM a WHERE 0 = (SELECT COUNT(*) FROM b WHERE a.k = b.k AND " + within + ")"},
		{"inner", -2, 5, comma + within},
		{"inner", -2, 5, pairs + "a FULL JOIN b ON a.k = b.k WHERE " + within},
		{"inner", -2, 5, pairs + "a JOIN b ON a.k = b.k AND b.ts >= a.ts - INTERVAL '2' SECOND WHERE a.ts + INTERVAL '5' SECOND >= b.ts"},
		{"inner", -2, 5, "WITH p AS (SELECT a.id, b.id AS partner, a.ts AS x, b.ts + INTERVAL '2' SECOND AS y FROM a JOIN b USING (k)) " +
			"SELECT id, partner FROM p WHERE y BETWEEN x AND x + INTERVAL '7' SECOND"},
		{"inner", -5, 2, comma + "a.ts BETWEEN b.ts - INTERVAL '2' SECOND AND INTERVAL '5' SECOND + b.ts"},
		{"inner", -1, 4, comma + "b.ts > a.ts + INTERVAL '-2' SECOND AND b.ts - INTERVAL '2' SECOND < a.ts + 3 * INTERVAL '1' SECOND"},
		{"inner", -2, 5, comma + "NOT (b.ts < TIMESTAMPADD(SECOND, -2, a.ts) OR b.ts > TIMESTAMPADD(SECOND, 5, a.ts))"},
		{"inner", -2, 5, comma + "b.ts BETWEEN SYMMETRIC a.ts + INTERVAL '5' SECOND AND a.ts - INTERVAL '2' SECOND"},
		{"inner", -2, 5, comma + "TIMESTAMPDIFF(SECOND, a.ts, b.ts) BETWEEN -2 AND 5"},
		{"inner", -2, 5, comma + "(" + within + ") = TRUE"},
		{"inner", -2, 2, comma + "ABS(TIMESTAMPDIFF(SECOND, a.ts, b.ts)) < 2.5"},
		{"inner", 1, 2, comma + "TIMESTAMPDIFF(SECOND, a.ts, b.ts) IN (1, 2)"},
		{"inner", -2, 5, comma + "(b.ts BETWEEN a.ts AND a.ts + INTERVAL '5' SECOND OR a.ts BETWEEN b.ts AND b.ts + INTERVAL '2' SECOND)"},
		{"inner", -2, 5, "SELECT id, partner FROM (SELECT a.id, b.id AS partner, TIMESTAMPDIFF(SECOND, a.ts, b.ts) AS d FROM a, b WHERE a.k = b.k) WHERE d BETWEEN -2 AND 5"},
		{"inner", 0, 5, pairs + "a, b, b AS c WHERE a.k = b.k AND b.id = c.id AND a.ts <= b.ts AND b.ts <= c.ts AND c.ts <= a.ts + INTERVAL '5' SECOND"},
		{"inner", -59, 59, comma + "ABS(TIMESTAMPDIFF(MINUTE, a.ts, b.ts)) < 1"},
		{"inner", -2, 5, pairs + "a, b WHERE (a.k = b.k AND " + within + " AND a.id < 30) OR (b.k = a.k AND a.id >= 30 AND " + within + ")"},
		{"left", -9, -4, pairs + "a LEFT JOIN b ON a.k = b.k AND b.ts BETWEEN a.ts - INTERVAL '9' SECOND AND a.ts - INTERVAL '4' SECOND"},
		{"full", 5, 2, pairs + "a FULL JOIN b ON a.k = b.k AND b.ts BETWEEN a.ts + INTERVAL '5' SECOND AND a.ts + INTERVAL '2' SECOND"},
		{"inner", -2, 5, pairs + "a JOIN b ON NULLIF(a.k, 0) IS NOT DISTINCT FROM NULLIF(b.k, 0) AND " + within},
		{"inner", -2, 5, "WITH x AS (SELECT id, k, ts AS t, ts + INTERVAL '5' SECOND AS deadline FROM a) " +
			"SELECT x.id, b.id AS partner FROM (SELECT * FROM x) AS x JOIN b ON x.k = b.k AND b.ts BETWEEN t - INTERVAL '2' SECOND AND deadline"},
		{"inner", -2, 5, pairs + "a, b AS c, b WHERE a.k = b.k AND a.k = c.k AND c.id = b.id AND c.ts = b.ts AND " + within},
		{"semi", -2, 5, "SELECT id FROM a WHERE k IN (SELECT DISTINCT k FROM b WHERE " + within + ")"},
		{"semi", -2, 5, "SELECT id FROM a WHERE k IN (SELECT k FROM b WHERE " + within + " GROUP BY k)"},
		{"anti", -2, 5, "SELECT id FROM a WHERE NOT EXISTS (SELECT DISTINCT 1 FROM b WHERE a.k = b.k AND " + within + " LIMIT 1)"},
		{"inner", 0, 0, comma + "a.ts = b.ts"},
		{"left", 3, 3, pairs + "a LEFT JOIN b ON a.k = b.k AND a.ts = b.ts - INTERVAL '3' SECOND"},
	} {
		t.Run(c.sql, func(t *testing.T) {
			requireWatermarkBounds(t, ddl+c.sql)
			want := modelJoin(c.kind, events[0], events[1], c.from, c.to)
			requireRows(t, ddl+c.sql, want)
			requireRows(t, "SET 'parallelism.default' = '3';\n"+ddl+c.sql, want)
		})
	}
}

func TestSemiAndAntiIntervalJoinsAreExactThroughKills(t *testing.T) {
	const bids = `CREATE TABLE bid (auction BIGINT, bidder BIGINT, dateTime TIMESTAMP(3), WATERMARK FOR dateTime AS dateTime - INTERVAL '1' HOUR)
		WITH ('connector' = 'file', 'path' = '%s/', 'format' = 'json');
		SELECT bidder FROM bid AS a WHERE %s (SELECT * FROM bid AS b
			WHERE b.auction = a.auction AND b.dateTime BETWEEN a.dateTime + INTERVAL '1' SECOND AND a.dateTime + INTERVAL '4' SECOND)`
	folder, random := t.TempDir(), rand.New(rand.NewPCG(3, 4))
	for i := range 40 { // the source reads one file between kills
		row := fmt.Sprintf(`{"auction":%d,"bidder":%d,"dateTime":"2026-03-01 10:00:%02d"}`, random.IntN(4), i, i)
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("%02d.jsonl", i)), []byte(row+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []string{"EXISTS", "NOT EXISTS"} {
		sql := fmt.Sprintf(bids, folder, test)
		requireWatermarkBounds(t, sql)
		regular, err := runInto(t, strings.Replace(sql, ", WATERMARK FOR dateTime AS dateTime - INTERVAL '1' HOUR", "", 1), &result{counts: map[string]int{}})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) { through(t, sql, regular.counts, random) })
	}
}

func TestProcessingTimeIntervalJoin(t *testing.T) {
	ddl, events := timedTables(t)
	sql := ddl + "SELECT a.id, b.id AS partner FROM a, b WHERE a.k = b.k AND a.seen BETWEEN b.seen - INTERVAL '4' HOUR AND b.seen + INTERVAL '4' HOUR"
	requireWatermarkBounds(t, sql)
	requireRows(t, sql, modelJoin("inner", events[0], events[1], math.MinInt, math.MaxInt))
}

// The second join compares the times of b and c, but the window uses the time of a, which is up to 20 seconds older.
func TestWindowAfterChainedIntervalJoins(t *testing.T) {
	ddl, events := timedTables(t)
	sql := ddl + `WITH chain AS (SELECT a.ts FROM a, c, b WHERE a.k = b.k AND b.k = c.k
		AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '20' SECOND AND c.ts BETWEEN b.ts AND b.ts + INTERVAL '9' SECOND)
		SELECT MINUTE(window_start) * 60 + SECOND(window_start) AS s, COUNT(*) AS n
		FROM TABLE(TUMBLE(TABLE chain, DESCRIPTOR(ts), INTERVAL '1' SECOND)) GROUP BY window_start, window_end`
	counts := map[int]int{}
	for _, b := range events[1] {
		for _, a := range events[0] {
			if later := len(modelJoin("inner", []event{b}, events[2], 0, 9)); later > 0 && a.key == b.key && b.time >= a.time && b.time <= a.time+20 {
				counts[a.time] += later
			}
		}
	}
	var want []string
	for second, n := range counts {
		want = append(want, fmt.Sprintf("%d, %d", second, n))
	}
	requireWatermarkBounds(t, sql)
	requireRows(t, sql, want)
	script, _ := sqlfile.Parse("test", sql, nil)
	if !slices.ContainsFunc(script.File.Operators, func(o pipelinespec.Operator) bool { return bytes.Contains(o.Config, []byte(`"delay":20000000`)) }) {
		t.Error("no join delays its watermark by 20 seconds")
	}
}

func TestWindowJoinWithConditionsInWhere(t *testing.T) {
	ddl, events := timedTables(t)
	sql := ddl + `SELECT l.id, r.id AS partner
		FROM TABLE(TUMBLE(TABLE a, DESCRIPTOR(ts), INTERVAL '10' SECOND)) AS l, TABLE(TUMBLE(TABLE b, DESCRIPTOR(ts), INTERVAL '10' SECOND)) AS r
		WHERE r.window_end = l.window_end AND l.k = r.k AND l.window_start = r.window_start`
	var want []string
	for _, a := range events[0] {
		want = append(want, modelJoin("inner", []event{a}, events[1], -a.time%10, 9-a.time%10)...)
	}
	requireWatermarkBounds(t, sql)
	requireRows(t, sql, want)
}

func TestAnEarlierSubqueryDoesNotPreventAnIntervalJoin(t *testing.T) {
	ddl, events := timedTables(t)
	sql := ddl + `SELECT id FROM a WHERE k IN (SELECT k FROM c) AND id NOT IN (SELECT -1 - id FROM c)
		AND EXISTS (SELECT 1 FROM b WHERE a.k = b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '2' SECOND)`
	graph, err := jobGraph(sql, nil)
	if err != nil {
		t.Fatal(err)
	}
	if operators := statefulOperators(graph); !slices.ContainsFunc(operators, func(o string) bool { return strings.HasSuffix(o, ": watermark") }) {
		t.Errorf("stateful operators %q, want an interval join among them", operators)
	}
	requireRows(t, sql, modelJoin("semi", events[0], events[1], 0, 2))
}
