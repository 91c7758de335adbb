package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

// orderedQueries depend on how two inputs are interleaved. A backfill can make a keyed sink exact unless its key does too.
var orderedQueries = []struct {
	sql   string
	exact bool
}{
	{"SELECT CAST(HOUR(window_start) * 10 + k AS INT) AS k, COUNT(*) AS a, MAX(id) AS b" + hourlyWindows + ", k", true},
	{`SELECT CAST(HOUR(window_start) * 10 + k AS INT) AS k, id AS a, n AS b FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end, k ORDER BY id / 100) AS n
FROM TABLE(TUMBLE(TABLE merged, DESCRIPTOR(ts), INTERVAL '1' HOUR))) WHERE n = 1`, true},
	{"SELECT k, LAST_VALUE(id) AS a, FIRST_VALUE(id) AS b FROM merged GROUP BY k", true},
	{"SELECT k, id AS a, n AS b FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY id / 100) AS n FROM merged) WHERE n = 1", true},
	{"SELECT CAST(id AS INT) AS k, id AS a, n AS b FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY id / 100) AS n FROM merged) WHERE n = 1", false},
}

// A view and a keyed sink have the same order-dependent query. No backfill starts without the flag, and diff announces none.
// With the flag, the sink equals the view afterward, or the backfill is rejected.
func TestRandomEditsOfOrderDependentQueriesKeepSinksEqualToViews(t *testing.T) {
	t.Parallel()
	for seed := range max(*editSeeds, len(orderedQueries)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			editOrderedAtRandom(t, seed)
		})
	}
}

func editOrderedAtRandom(t *testing.T, seed int) {
	const edits = 2
	rowsPerEdit := testseed.Size(4, 6)
	e, r, query := startEditing(t, "t0", "t1"), rand.New(rand.NewPCG(uint64(seed), 4)), orderedQueries[seed%len(orderedQueries)]
	script := func(views, skipped int) string {
		text := editingSettings + e.sinkTables() + fmt.Sprintf(`SET 'table.exec.source.idle-timeout' = '200 ms'; SET 'parallelism.default' = '%d';
CREATE TABLE t0 (id BIGINT, k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 't0');
CREATE TABLE t1 (id BIGINT, k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 't1');
CREATE VIEW everything AS SELECT * FROM t0 UNION ALL SELECT * FROM t1; CREATE VIEW merged AS SELECT * FROM everything WHERE k <> %d;
CREATE MATERIALIZED VIEW v AS %s; INSERT INTO database_table %[3]s;`, 1+r.IntN(2), skipped, query.sql)
		for i := range views {
			text += fmt.Sprintf("CREATE MATERIALIZED VIEW n%d AS SELECT COUNT(*) + %[1]d AS n FROM everything;", i)
		}
		return text
	}
	skipped, written := 0, 0
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(1, skipped)}, nil)
	e.untilReadable(e.sinkTables() + "SELECT * FROM database_table")
	for step := 0; ; step++ {
		for range rowsPerEdit {
			e.publish(fmt.Sprint("t", r.IntN(2)), r.IntN(4), `{"id":%d,"k":%d,"ts":"2020-01-01 %02d:30:00"}`, written, r.IntN(4), 4*step+r.IntN(8))
			written++
			e.until("SELECT * FROM n0", []string{fmt.Sprintf("[%d]", written)})
		}
		e.untilSinkEqualsView("database_table", "v")
		if step == edits {
			return
		}
		if query.exact && step > 0 {
			skipped = 1 + r.IntN(3)
		}
		request := &weirv1.ApplyPipelineRequest{File: script(step+2, skipped)}
		diff, err := e.pipelines.DiffPipeline(e.ctx, connect.NewRequest(&weirv1.DiffPipelineRequest{File: request.GetFile()}))
		if err != nil || len(diff.Msg.GetBackfills()) > 0 {
			t.Fatalf("step %d: diff returned %v, %v", step, diff, err)
		}
		if _, err := e.apply(request, nil); connect.CodeOf(err) != connect.CodeFailedPrecondition {
			t.Fatalf("step %d: without a flag, apply returned %v", step, err)
		}
		request.Backfill = true
		if _, err := e.apply(request, nil); (err == nil) != query.exact || err != nil && !strings.Contains(err.Error(), "could keep stale rows") {
			t.Fatalf("step %d: with --backfill, apply returned %v", step, err)
		}
	}
}

func (e *editing) untilSinkEqualsView(table, view string) {
	e.t.Helper()
	for ; ; time.Sleep(50 * time.Millisecond) {
		got, _ := asked(e.ctx, e.t, e.url, e.sinkTables()+"SELECT * FROM "+table)
		want, _ := asked(e.ctx, e.t, e.url, "SELECT * FROM "+view)
		if slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			return
		}
		if deadline, _ := e.ctx.Deadline(); time.Until(deadline) < 10*time.Second {
			e.t.Fatalf("the sink contains %v, and the view %v", got, want)
		}
	}
}
