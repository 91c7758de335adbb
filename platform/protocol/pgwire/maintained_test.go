package pgwire_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/server"
)

// maintainedQueries are in Weir's dialect, with PostgreSQL's spelling if it differs. The first column is unique.
var maintainedQueries = []struct{ weir, postgres string }{
	{weir: "SELECT DISTINCT ON (g) g, id, s FROM t ORDER BY g, n DESC NULLS LAST, id"},
	{weir: "SELECT DISTINCT ON (id % 7) id % 7 AS k FROM t"},
	{weir: `SELECT g, STRING_AGG(s, '-' ORDER BY n NULLS LAST, id) AS a, ARRAY_AGG(n ORDER BY ts DESC, id) FILTER (WHERE id > 5) AS b,
		ARRAY_AGG(DISTINCT s ORDER BY s DESC NULLS FIRST) AS c, BOOL_OR(n > 1) AS d, BOOL_AND(n > -2) AS e,
		PERCENTILE_CONT(0.25) WITHIN GROUP (ORDER BY n DESC) AS f FROM t GROUP BY g`},
	{"SELECT g, MAX_BY(s, n) AS a, MIN_BY(ts, s) AS b FROM t GROUP BY g",
		"SELECT g, (array_agg(s ORDER BY n DESC, s) FILTER (WHERE n IS NOT NULL))[1], (array_agg(ts ORDER BY s, ts) FILTER (WHERE s IS NOT NULL))[1] FROM t GROUP BY g"},
	{weir: "SELECT g, STRING_AGG('x', ',') FILTER (WHERE n = 1) AS a, ARRAY_AGG(id ORDER BY id) FILTER (WHERE n = 1) AS b FROM t GROUP BY g"},
	{weir: "SELECT i, COUNT(*) AS c FROM t, GENERATE_SERIES(-1, n) AS i GROUP BY i"},
	{weir: "SELECT i, COUNT(id) AS c FROM GENERATE_SERIES(0, 5) AS i LEFT JOIN t ON g = i GROUP BY i"},
	{weir: `SELECT id, TO_CHAR(ts, 'Dy HH24:MI') AS a, DATE_BIN('90 minutes', ts, TIMESTAMP '2001-01-01 00:00:00') AS b, j -> 'a' ->> -1 || '!' AS c,
		DATE_TRUNC('day', ts AT TIME ZONE 'Europe/Oslo', 'Asia/Tokyo') AS d FROM t`},
}

// randomChanges modifies rows, and returns the changes in Debezium's format.
func randomChanges(random *rand.Rand, rows map[int]string, onlyDeletes bool) (records []*weirv1.Record) {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for _, id := range random.Perm(30) {
		before, op := rows[id], "u"
		switch {
		case onlyDeletes || random.IntN(5) == 0:
			op = "d"
			delete(rows, id)
		case random.IntN(2) == 0:
			rows[id] = fmt.Sprintf(`{"id":%d,"g":%s,"n":%s,"s":%s,"ts":"2026-10-25 %02d:30:00","j":"{\"a\":[0,%[3]s]}"}`,
				id, pick("null", "1", "2", "3"), pick("null", "-2", "0", "1", "2"), pick("null", `""`, `"a"`, `"ab"`, `"b"`), random.IntN(24))
		}
		if before == "" {
			op = "c"
		}
		if before != rows[id] {
			records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"op":%q,"before":%s,"after":%s}`, op, cmp.Or(before, "null"), cmp.Or(rows[id], "null"))})
		}
	}
	return records
}

func TestViewsMatchPostgreSQLAfterRetractionsAndARestart(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	options := server.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Postgres: "127.0.0.1:0", LogBytes: 1 << 30}
	s, err := server.Start(ctx, options)
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	_, err = weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()).CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "changes", Partitions: 1}))
	check(t, err)
	script := "SET 'pipeline.name' = 'p'; CREATE TABLE t (id INT, g INT, n INT, s STRING, ts TIMESTAMP(3), j STRING) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'debezium-json');"
	for i, q := range maintainedQueries {
		script += fmt.Sprintf("\nCREATE MATERIALIZED VIEW v%d AS %s;", i, q.weir)
	}
	_, err = weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script}))
	check(t, err)

	const input = "WITH t AS (SELECT id, g, n, s, ts, j::json FROM json_to_recordset($1) AS r (id int, g int, n int, s text, ts timestamp, j text)) "
	postgres, random, rows := dialPostgres(t), rand.New(rand.NewPCG(1, 2)), map[int]string{}
	for _, step := range []string{"insert", "change", "restart", "change", "delete"} {
		if step == "restart" {
			check(t, s.Close())
			restarted, err := server.Start(ctx, options)
			check(t, err)
			s = restarted
		}
		changes := &weirv1.PublishRequest{Topic: "changes", Records: randomChanges(random, rows, step == "delete")}
		_, err = weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()).Publish(ctx, connect.NewRequest(changes))
		check(t, err)
		weir, table := dial(t, weirURL(s)), "["+strings.Join(slices.Collect(maps.Values(rows)), ",")+"]"
		for i, q := range maintainedQueries {
			want := run(ctx, postgres, input+"SELECT * FROM ("+cmp.Or(q.postgres, q.weir)+") AS q ORDER BY 1", table)
			check(t, want.Err)
			for ; ; time.Sleep(50 * time.Millisecond) {
				if got := run(t.Context(), weir, fmt.Sprintf("SELECT * FROM v%d ORDER BY 1", i)); got.Err == nil && sameResult(got, want) {
					break
				} else if ctx.Err() != nil {
					t.Fatalf("after %s: %s\ngot  %s\nwant %s", step, q.weir, got, want)
				}
			}
		}
	}
}
