package server

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/service/verify"
	"github.com/weirstream/weir/platform/service/workerjob"
)

const verifiedTables = editingSettings + `SET 'parallelism.default' = '2';
CREATE TABLE events (k INT, v INT, s BIGINT, ts AS TO_TIMESTAMP_LTZ(s, 0), WATERMARK FOR ts AS ts - INTERVAL '2' SECOND)
WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
`

func (r *shadowRig) verify(results ...string) *weirv1.Verification {
	r.t.Helper()
	response, err := weirv1connect.NewVerifyServiceClient(http.DefaultClient, r.server.URL()).VerifyPipeline(r.ctx, connect.NewRequest(&weirv1.VerifyPipelineRequest{Name: "p", Results: results}))
	r.must(response, err)
	return response.Msg.GetVerification()
}

// repair sends its jobs to a worker over HTTP. It calls delayWrite before the rows are written, and afterComparison before
// they are selected. Both can be nil, and the pipeline can publish during the calls.
func (r *shadowRig) repair(delayWrite, afterComparison func()) *weirv1.Verification {
	r.t.Helper()
	return r.repairWith(&weirv1.RepairPipelineRequest{Name: "p"}, delayWrite, afterComparison)
}

func (r *shadowRig) repairWith(request *weirv1.RepairPipelineRequest, delayWrite, afterComparison func()) *weirv1.Verification {
	r.t.Helper()
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		workerjob.Serve(w, request, r.server.controller().exec.executeVerification)
	}))
	defer worker.Close()
	service := r.server.controller().services.verifier
	service.Dispatch = func(ctx context.Context, job *verify.Job, release func()) ([]*verify.Outcome, error) {
		if delayWrite != nil && len(job.Corrections) > 0 {
			release()
			delayWrite()
		}
		if afterComparison != nil && len(job.Corrections) == 0 {
			defer afterComparison()
		}
		return workerjob.Post[[]*verify.Outcome](ctx, worker.Client(), worker.URL, "", job, releasing(release))
	}
	defer func() { service.Dispatch = r.server.controller().dispatchVerification }()
	response, err := service.Repair(r.ctx, request)
	r.must(response, err)
	return response.GetVerification()
}

// expectResults matches a summary of each result with a pattern.
func (r *shadowRig) expectResults(report *weirv1.Verification, patterns ...string) {
	r.t.Helper()
	if len(report.GetResults()) != len(patterns) {
		r.t.Fatalf("want %d results, got %v", len(patterns), report)
	}
	for i, result := range report.GetResults() {
		summary := result.GetVerdict().String()
		for _, d := range result.GetDifferences() {
			summary += " " + d.GetKey()
		}
		summary += fmt.Sprintf(" repaired=%d superseded=%d %s %s", result.GetRepairedKeys(), result.GetSupersededKeys(), result.GetReason(), result.GetNotes())
		if !regexp.MustCompile(patterns[i]).MatchString(summary) {
			r.t.Errorf("want %s, got %.1500s", patterns[i], result)
		}
	}
}

func TestVerifyRecomputesViews(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "events", "changes")
	script := verifiedTables + "CREATE TABLE changes (k INT, v INT) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'changelog-json');"
	var patterns []string
	for i, c := range [][2]string{
		{"SELECT COUNT(*) AS n FROM events", "EQUAL"},
		{"SELECT k, SUM(v) AS a, COUNT(DISTINCT v) AS b, MAX(CAST(v AS STRING)) AS c, AVG(v / 7e0) AS d FROM events GROUP BY k", "EQUAL"},
		{"SELECT k, 100 / v AS q FROM events", "EQUAL"},
		{"SELECT n, COUNT(*) AS c FROM (SELECT k, COUNT(*) AS n FROM events GROUP BY k) GROUP BY n", "EQUAL"},
		{"SELECT e.k, c.v FROM events AS e FULL JOIN changes AS c ON e.s = c.k", "EQUAL"},
		{"SELECT k FROM changes WHERE v NOT IN (SELECT k FROM events) AND v > (SELECT MIN(v) FROM changes)", "EQUAL"},
		{"SELECT COUNT(*) AS n, SUM(v) AS a FROM changes WHERE MOD(k, 2) = 1", "EQUAL"},
		{"SELECT k, v FROM (SELECT k, v, ROW_NUMBER() OVER (PARTITION BY k ORDER BY s DESC) AS n FROM events) WHERE n <= 2", "EQUAL"},
		{"SELECT DISTINCT REPEAT(CAST(k AS STRING), 5000) AS wide FROM events", "EQUAL"},
		{"SELECT k FROM events EXCEPT ALL SELECT v FROM changes", "EQUAL"},
		{"SELECT window_start, SUM(v) AS a FROM TABLE(TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '10' SECOND)) GROUP BY window_start, window_end", "EQUAL"},
		{"SELECT k, LISTAGG(CAST(v AS STRING)) AS a FROM events GROUP BY k", "EQUAL|INCONCLUSIVE.*order"},
		{"SELECT k, RAND() AS x FROM events", "INCONCLUSIVE.*non-deterministic"},
		{"SELECT /*+ STATE_TTL('events' = '1d') */ v, COUNT(*) AS n FROM events GROUP BY v", "INCONCLUSIVE.*TTL"},
	} {
		script, patterns = script+fmt.Sprintf("CREATE MATERIALIZED VIEW v%02d AS %s;\n", i, c[0]), append(patterns, c[1])
	}
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	r.send("events", 200, func(i int) string { return fmt.Sprintf(`{"k":%d,"v":%d,"s":%d}`, random.IntN(9), random.IntN(20), i) })
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	r.until("SELECT * FROM v00", []string{"[200]"})
	r.expectResults(r.verify(), patterns...)
	for round := range 2 { // the second round deletes the odd keys
		r.send("changes", 40, func(i int) string {
			return fmt.Sprintf(`{"data":{"k":%d,"v":%d},"op":%q}`, i, i%13, []string{"+I", "-D"}[round*i%2])
		})
		r.expectResults(r.verify(), patterns...)
	}
	if got := r.verify("v00").GetResults(); len(got) != 1 || got[0].GetExpectedRows() != 1 || r.savepoints() != 0 {
		t.Errorf("got %v and %d savepoints", got, r.savepoints())
	}
	r.stop("p")
	r.expectResults(r.verify(), patterns...)
	events, _ := r.server.controller().services.topics.Topic("default", "events")
	r.must(r.server.controller().nats.conn.RequestWithContext(r.ctx, "$JS.API.STREAM.PURGE."+events.Stream, nil))
	r.expectResults(r.verify("v00", "v06"), "INCONCLUSIVE.*no longer contains", "EQUAL")
}

// testDatabase is a PostgreSQL or MySQL server.
type testDatabase interface {
	Table(t testing.TB, columns string) string
	Exec(t testing.TB, sql string)
	Rows(t testing.TB, sql string) []string
}

func eachDatabase(t *testing.T, test func(r *shadowRig, db testDatabase, options func(table string) string)) {
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		db, r := postgrestest.Shared(t), startShadowRig(t, Options{}, "events")
		test(r, db, func(table string) string {
			return r.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, table)
		})
	})
	t.Run("mysql", func(t *testing.T) {
		t.Parallel()
		db, r := mysqltest.Shared(t), startShadowRig(t, Options{}, "events")
		test(r, db, func(table string) string {
			return r.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, table)
		})
	})
}

func (r *shadowRig) untilRows(db testDatabase, sql string, want ...string) {
	r.t.Helper()
	eventually(r.t, fmt.Sprint(sql, " returns ", want), func() bool { return slices.Equal(db.Rows(r.t, sql), want) })
}

func TestVerifyRepairsOnlyUnchangedKeys(t *testing.T) {
	t.Parallel()
	eachDatabase(t, func(r *shadowRig, db testDatabase, options func(string) string) {
		table := db.Table(r.t, "k INT PRIMARY KEY, v INT")
		exec := func(sql string) { db.Exec(r.t, strings.ReplaceAll(sql, "@", table)) }
		add := func(k, v int) { r.publish("events", k, `{"k":%d,"v":%d,"s":1}`, k, v) }
		until := func(want ...string) { r.untilRows(db, "SELECT k * 100 + v FROM "+table+" ORDER BY k", want...) }
		r.mustApply(&weirv1.ApplyPipelineRequest{File: verifiedTables + "CREATE TABLE o (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH (" + options(table) +
			"); INSERT INTO o SELECT k, SUM(v) FROM events GROUP BY k HAVING SUM(v) > 0;"}, nil)
		r.send("events", 5, func(i int) string { return fmt.Sprintf(`{"k":%d,"v":5,"s":1}`, i) })
		until("105", "205", "305", "405", "505")
		r.expectResults(r.verify(), "EQUAL")

		exec("UPDATE @ SET v = 6 WHERE k IN (1, 2); DELETE FROM @ WHERE k IN (3, 4); INSERT INTO @ VALUES (9, 9)")
		r.expectResults(r.repair(nil, func() {
			// The pipeline makes the damage to keys 2 and 4 correct, which leaves no trace in the table.
			add(2, 1)
			add(4, -5)
			r.send("events", 5, func(i int) string { return `{"k":5,"v":1,"s":1}` })
			until("106", "206", "510", "909")
		}), `DIFFERENT {"k":1} {"k":2} {"k":3} {"k":4} {"k":9} repaired=2 superseded=2 .*not deleted`)
		until("105", "206", "305", "510", "909")

		// A repair that is overtaken by the pipeline writes nothing.
		exec("UPDATE @ SET v = 0 WHERE k = 1; DELETE FROM @ WHERE k = 9")
		r.expectResults(r.repair(func() {
			add(1, 2)
			until("107", "206", "305", "510")
		}, nil), "repaired=0 .*already contains")

		// An extra row stays if the pipeline writes its key after the comparison.
		exec("INSERT INTO @ VALUES (8, 0), (9, NULL)")
		r.expectResults(r.repairWith(&weirv1.RepairPipelineRequest{Name: "p", DeleteExtra: true}, nil, func() {
			add(8, 1)
			r.untilRows(db, "SELECT v FROM "+table+" WHERE k = 8", "1")
		}), "repaired=1 superseded=1")
		r.expectResults(r.verify(), "EQUAL")
	})
}

func TestVerifyRequiresProof(t *testing.T) {
	t.Parallel()
	eachDatabase(t, func(r *shadowRig, db testDatabase, options func(string) string) {
		const key = ", PRIMARY KEY (k) NOT ENFORCED"
		script, table, damage := allowInexact+verifiedTables+"CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM events;", "", ""
		var patterns []string
		for i, c := range []struct{ stored, declared, query, damage, want string }{
			{"k INT PRIMARY KEY, v DECIMAL(9, 1)", "k INT, v DOUBLE" + key, "k, k / 4e0 FROM events", "", "INCONCLUSIVE.*repaired=0.*rounded"},
			{"k INT PRIMARY KEY, v DECIMAL(9, 1)", "k INT, v DOUBLE" + key, "k, k / 4e0 FROM events", "UPDATE @ SET v = 7 WHERE k = 2;", `DIFFERENT {"k":2} .*repaired=1`},
			{"k INT PRIMARY KEY, v BIGINT", "k INT, v INT" + key, "k, v FROM events", "UPDATE @ SET v = 5000000000 WHERE k = 2;", `DIFFERENT {"k":2} repaired=1`},
			{"k INT PRIMARY KEY, v INT", "k INT, v INT" + key, "v, k FROM events", "UPDATE @ SET v = 0;", "INCONCLUSIVE.*repaired=0.*order"},
			{"k INT, v INT", "k INT, v INT", "k, v FROM events", "INSERT INTO @ VALUES (3, 1);", `DIFFERENT {"k":3,"v":1} repaired=0`},
			{"k VARCHAR(9) PRIMARY KEY, v TIMESTAMP(3)", "k STRING, v TIMESTAMP_LTZ(3)" + key, "'k' || CAST(k AS STRING), ts FROM events", "DELETE FROM @ WHERE k = 'k3';", `DIFFERENT {"k":"k3"} repaired=1`},
			{"k INT PRIMARY KEY, v INT CHECK (v <> 1)", "k INT, v INT" + key, "k, k FROM events", "DELETE FROM @ WHERE k = 2;", `DIFFERENT {"k":1} {"k":2} repaired=1.*rejected`},
			{"k INT PRIMARY KEY, v INT", "k INT, v INT" + key, "k, v FROM events", "UPDATE @ SET v = 0;", "INCONCLUSIVE.*repaired=0.*another sink"},
			{"", "k INT, v INT" + key, "-k, v FROM events", "", "INCONCLUSIVE.*repaired=0.*another sink"},
		} {
			if c.stored != "" {
				table = db.Table(r.t, c.stored)
			}
			with := options(table)
			if strings.Contains(c.stored, "DECIMAL") && !strings.Contains(with, "'sqlite'") {
				with += ", 'exact_numbers' = 'false'"
			}
			script += fmt.Sprintf("CREATE TABLE o%d (%s) WITH (%s); INSERT INTO o%[1]d SELECT %[4]s;\n", i, c.declared, with, c.query)
			patterns, damage = append(patterns, c.want), damage+strings.ReplaceAll(c.damage, "@", table)
		}
		r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
		r.send("events", 8, func(i int) string { return fmt.Sprintf(`{"k":%d,"v":1,"s":%[1]d}`, i) })
		r.until("SELECT * FROM n", []string{"[8]"})
		r.verify("n") // waits until the output is published
		db.Exec(r.t, damage)
		r.expectResults(r.repair(nil, nil), append(patterns, "EQUAL")...)
		r.expectResults(r.verify("o2", "o5"), "EQUAL", "EQUAL")
	})
}

func TestVerifyUsesTheCheckpointedRowsOfCDC(t *testing.T) {
	t.Parallel()
	db, r := postgresForCDC(t), startShadowRig(t, Options{})
	script, tables := editingSettings, map[string]string{}
	for name, kind := range map[string]string{"i": "postgres-cdc", "mirror": "postgres", "sums": "postgres"} {
		tables[name] = db.Table(t, "k INT PRIMARY KEY, v INT")
		script += fmt.Sprintf("CREATE TABLE %s (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH (%s);\n", name, r.databaseOptions(kind, db.URL(), postgrestest.Admin, postgrestest.Password, tables[name]))
	}
	db.Exec(t, "INSERT INTO "+tables["i"]+" SELECT n, n FROM generate_series(1, 4) AS n")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script + "INSERT INTO mirror SELECT * FROM i; INSERT INTO sums SELECT MOD(k, 2), SUM(v) FROM i GROUP BY MOD(k, 2);"}, nil)
	sums := "SELECT v FROM " + tables["sums"] + " ORDER BY k"
	r.untilRows(db, sums, "6", "4")
	db.Exec(t, "DELETE FROM "+tables["i"]+" WHERE k = 1")
	r.untilRows(db, sums, "6", "3")
	db.Exec(t, "UPDATE "+tables["sums"]+" SET v = NULL WHERE k = 1")
	r.expectResults(r.repair(nil, nil), "EQUAL", `DIFFERENT {"k":1} repaired=1`)
	r.untilRows(db, sums, "6", "3")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script + "INSERT INTO mirror SELECT * FROM i;", AllowDroppedState: true}, nil)
	eventually(t, "the mirror is verified on its own", func() bool { return len(r.verify().GetResults()) > 0 })
	r.expectResults(r.verify(), "EQUAL")
}

// A recomputation with another constant simulates a view whose state is wrong.
func TestVerifyListsTheKeysOfAWrongView(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "events")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: verifiedTables + "CREATE MATERIALIZED VIEW v AS SELECT k, COUNT(*) AS n FROM events WHERE v <> 7654321 GROUP BY k;"}, nil)
	r.send("events", 3, func(i int) string { return fmt.Sprintf(`{"k":%d,"v":765432%[1]d,"s":1}`, i) })
	r.publish("events", 1, `{"k":4,"v":1,"s":1}`)
	r.until("SELECT k FROM v", []string{"[2]", "[3]", "[4]"})
	r.server.controller().services.verifier.Dispatch = func(ctx context.Context, job *verify.Job, release func()) ([]*verify.Outcome, error) {
		var altered verify.Job
		encoded, _ := json.Marshal(job)
		r.must(nil, json.Unmarshal(bytes.ReplaceAll(encoded, []byte("7654321"), []byte("7654322")), &altered))
		return r.server.controller().dispatchVerification(ctx, &altered, release)
	}
	response, err := r.server.controller().services.verifier.Repair(r.ctx, &weirv1.RepairPipelineRequest{Name: "p"})
	r.must(response, err)
	r.expectResults(response.GetVerification(), `DIFFERENT {"k":1} {"k":2} repaired=0 .*--backfill`)
}

func TestVerifyDoesNotReplaceAKeyWithAnotherSpelling(t *testing.T) {
	t.Parallel()
	db, r := mysqltest.Shared(t), startShadowRig(t, Options{}, "events")
	table := db.Table(t, "k VARCHAR(9) COLLATE utf8mb4_general_ci PRIMARY KEY, v INT")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: verifiedTables + "CREATE TABLE o (k STRING, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH (" +
		r.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, table) + "); INSERT INTO o SELECT 'a', v FROM events;"}, nil)
	r.publish("events", 1, `{"v":1,"s":1}`)
	r.untilRows(db, "SELECT v FROM "+table, "1")
	db.Exec(t, "UPDATE "+table+" SET k = 'A', v = 2")
	r.expectResults(r.repair(nil, nil), "DIFFERENT.*repaired=0 .*collation")
	r.untilRows(db, "SELECT v FROM "+table, "2")
	deletes := &weirv1.RepairPipelineRequest{Name: "p", DeleteExtra: true}
	r.expectResults(r.repairWith(deletes, nil, func() {
		db.Exec(t, "UPDATE "+table+" SET k = 'a'") // the sink rejects a row whose key is stored in another spelling
		r.publish("events", 1, `{"v":3,"s":1}`)
		r.untilRows(db, "SELECT v FROM "+table, "3")
	}), "repaired=0 .*stop the pipeline")
	r.stop("p")
	db.Exec(t, "UPDATE "+table+" SET k = 'A'")
	r.expectResults(r.repairWith(deletes, nil, nil), "repaired=2")
	r.untilRows(db, "SELECT CONCAT(k, v) FROM "+table, "a3")
}

// The table is three times as large as the worker's limit for a query.
func TestVerifyRunsOnAWorkerWithinItsLimit(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{Roles: []Role{RoleController, RoleGateway}}, "events")
	launchForTest(t, Options{Roles: []Role{RoleWorker}, Join: []string{r.server.URL()}, WorkerID: "w1", QueryBytes: 8 << 20})
	r.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + `
CREATE TABLE events (k INT, v STRING, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE MATERIALIZED VIEW copied AS SELECT * FROM events;
CREATE MATERIALIZED VIEW total AS SELECT SUM(CHAR_LENGTH(v)) AS n FROM events;`}, nil)
	for part := range 24 {
		r.send("events", 1000, func(i int) string { return fmt.Sprintf(`{"k":%d,"v":"%01000d"}`, 1000*part+i, i) })
	}
	r.until("SELECT * FROM total", []string{"[24000000]"})
	r.expectResults(r.verify(), "EQUAL", "EQUAL")
}

func TestVerifyRepairsTheSinkOfAPipelineFile(t *testing.T) {
	t.Parallel()
	db, r := postgrestest.Shared(t), startShadowRig(t, Options{}, "events")
	table := db.Table(t, "k BIGINT PRIMARY KEY, n BIGINT")
	password := regexp.MustCompile(`\$\{.*?}`).FindString(r.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, table))
	r.mustApply(&weirv1.ApplyPipelineRequest{File: fmt.Sprintf(`pipeline: p
sources:
  events: {topic: events, format: json, columns: "k:int64"}
operators:
  counts: {kind: aggregate, input: events, key: [k], config: {emit: changelog, aggregates: [{fn: count, as: n}]}}
sinks:
  o: {connector: postgres, input: counts, options: {url: %q, username: %q, password: %q, table: %q, key: k}}
`, db.URL(), postgrestest.Admin, password, table)}, nil)
	r.send("events", 6, func(i int) string { return fmt.Sprintf(`{"k":%d}`, i%2) })
	r.untilRows(db, "SELECT n FROM "+table, "3", "3")
	db.Exec(t, "DELETE FROM "+table+" WHERE k = 1")
	r.expectResults(r.repair(nil, nil), `DIFFERENT {"k":1} repaired=1`)
}
