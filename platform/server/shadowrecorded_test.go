package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// startShadowCluster starts a controller and a dedicated worker.
func startShadowCluster(t *testing.T, worker Options, topics ...string) *shadowRig {
	r := startShadowRig(t, Options{Roles: []Role{RoleController, RoleGateway}}, topics...)
	worker.Roles, worker.Join, worker.WorkerID, worker.Slots = []Role{RoleWorker}, []string{r.url}, "w1", 16
	launchForTest(t, worker)
	return r
}

// checkRecordedShadows changes the table t (id, k, v) at random. put deletes a row if v is 0, and k is id modulo 5.
func (r *shadowRig) checkRecordedShadows(declaration string, put func(id, v int)) {
	rng, rows, version := rand.New(rand.NewPCG(testseed.Next(r.t), 0)), map[int]int{}, 0
	script := func(sum string) string {
		return editingSettings + declaration + "CREATE MATERIALIZED VIEW sums AS SELECT k, " + sum + " AS total FROM t GROUP BY k;"
	}
	change := func() {
		for _, id := range rng.Perm(40)[:15] {
			rows[id+5] = rng.IntN(3)
			put(id+5, rows[id+5])
		}
		version += 100
		for id := range 5 { // every group changes
			rows[id] = version
			put(id, version)
		}
		total := 0
		for v := range maps.Values(rows) {
			total += v
		}
		r.until("SELECT SUM(total) FROM sums", []string{fmt.Sprintf("[%d]", total)})
	}
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script("SUM(v)")}, nil)
	change()
	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: script("SUM(v)")}, change), identical)
	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: script("SUM(ABS(v))"), Backfill: true}, change), identical)
	run := r.shadow(&weirv1.StartShadowRunRequest{File: script("SUM(CASE WHEN id = 3 THEN 0 ELSE v END)")}, func() {
		change()
		r.stop("p")
		r.must(r.pipelines.ResumePipeline(r.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "p"})))
		change()
	})
	r.expect(run, different, "3")
	total := 0
	for id := 3; id < 45; id += 5 {
		total += rows[id]
	}
	d, row := run.GetOutputs()[0].GetDifferences()[0], `{"k":3,"total":%d}`
	if !slices.Contains(d.GetProductionRows(), fmt.Sprintf(row, total)) || !slices.Contains(d.GetShadowRows(), fmt.Sprintf(row, total-version)) {
		r.t.Errorf("got %v, expected the totals %d and %d", d, total, total-version)
	}
}

func TestShadowRunOfACDCSourceOnAWorker(t *testing.T) {
	t.Parallel()
	db, r := postgresForCDC(t), startShadowCluster(t, Options{})
	table := db.Table(t, "id INT PRIMARY KEY, k INT, v INT, other INT")
	options := r.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, table)
	declaration := "CREATE TABLE t (id INT, k INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH (" + options + ");"
	r.checkRecordedShadows(declaration, func(id, v int) {
		db.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES (%d, %d, %d) ON CONFLICT (id) DO UPDATE SET v = excluded.v; DELETE FROM %[1]s WHERE v = 0", table, id, id%5, v))
	})
	file := editingSettings + strings.Replace(declaration, "v INT", "other INT", 1) + "CREATE MATERIALIZED VIEW sums AS SELECT * FROM t;"
	if _, err := r.start(&weirv1.StartShadowRunRequest{File: file}); err == nil || !strings.Contains(err.Error(), "other columns") {
		t.Errorf("a column that production does not read: %v", err)
	}
}

func TestShadowRunOfAViewSourceOnAWorker(t *testing.T) {
	t.Parallel()
	r := startShadowCluster(t, Options{}, "changes")
	r.must(r.pipelines.ApplyPipeline(r.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: `SET 'pipeline.name' = 'lower';
		CREATE TABLE changes (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'json');
		CREATE MATERIALIZED VIEW t AS SELECT id, MOD(id, 5) AS k, v FROM changes WHERE v <> 0;`})))
	r.checkRecordedShadows("", func(id, v int) { r.publish("changes", id, `{"id":%d,"v":%d}`, id, v) })
}

// wideRowsScript has a view of rows with 1,000 characters, whose column k is constant.
func wideRowsScript(filter string) string {
	return editingSettings + `CREATE TABLE events (i INT, s STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
		CREATE MATERIALIZED VIEW v AS SELECT 0 AS k, i, s FROM events WHERE ` + filter + `;
		CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM events;`
}

// shadowWideRows compares a filter with one that keeps all rows.
func (r *shadowRig) shadowWideRows(filter, key string, thousands int) *weirv1.ShadowRun {
	r.mustApply(&weirv1.ApplyPipelineRequest{File: wideRowsScript("i <> 0")}, nil)
	return r.shadow(&weirv1.StartShadowRunRequest{File: wideRowsScript(filter), Key: []string{key}}, func() {
		for batch := range thousands {
			r.send("events", 1000, func(i int) string { return fmt.Sprintf(`{"i":%d,"s":"%01000d"}`, batch*1000+i, i) })
		}
		r.until("SELECT n FROM n", []string{fmt.Sprintf("[%d]", thousands*1000)})
	})
}

// All rows have the same key, and they are twice as large as the worker's memory limit.
func TestAShadowRunSpillsTheRowsOfOneKey(t *testing.T) {
	t.Parallel()
	r := startShadowCluster(t, Options{QueryBytes: 1 << 20}, "events")
	r.expect(r.shadowWideRows("i = 1", "k", 2), weirv1.ShadowRun_STATE_DIFFERENT, "0")
}

// The output of each of the three replays is twice as large as the worker's memory limit.
func TestAShadowRunSpillsItsOutput(t *testing.T) {
	t.Parallel()
	r := startShadowCluster(t, Options{QueryBytes: 8 << 20}, "events")
	run := r.shadowWideRows("i <> 7777", "i", 16)
	r.expect(run, different, "7777")
	if v := run.GetOutputs()[1]; v.GetKeys() != 16_000 || len(v.GetDifferences()[0].GetShadowRows()) != 0 {
		t.Errorf("got %v, want 16000 keys, of which the new version lacks one", v)
	}
}
