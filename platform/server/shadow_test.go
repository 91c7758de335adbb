package server

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/twmb/franz-go/pkg/kerr"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/engine/operator/function/udf/udftest"
)

// shadowRig is a server whose shadow runs collect input until the test ends their wait.
type shadowRig struct {
	*editing
	server  *process
	shadows weirv1connect.ShadowServiceClient
	proceed chan struct{}
}

func startShadowRig(t *testing.T, o Options, topics ...string) *shadowRig {
	t.Helper()
	r := &shadowRig{proceed: make(chan struct{})}
	o.Slots, o.shadowWait = 16, func(ctx context.Context, _ time.Duration) bool {
		select {
		case <-r.proceed:
			return true
		case <-ctx.Done():
			return false
		}
	}
	r.server = launchForTest(t, o)
	ctx, cancel := context.WithTimeout(t.Context(), *editTimeout)
	t.Cleanup(cancel)
	url := r.server.URL()
	r.editing = &editing{t, ctx, url, t.TempDir(), weirv1connect.NewTopicServiceClient(http.DefaultClient, url), weirv1connect.NewPipelineServiceClient(http.DefaultClient, url)}
	r.shadows = weirv1connect.NewShadowServiceClient(http.DefaultClient, url)
	for _, name := range topics {
		r.must(r.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 4})))
	}
	return r
}

func (r *shadowRig) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// send publishes n records, which are spread over all partitions.
func (r *shadowRig) send(topic string, n int, value func(i int) string) {
	r.t.Helper()
	var records []*weirv1.Record
	for i := 1; i <= n; i++ {
		records = append(records, &weirv1.Record{Key: fmt.Append(nil, i), Value: []byte(value(i))})
	}
	r.must(r.topics.Publish(r.ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: topic, Records: records})))
}

func (r *shadowRig) start(request *weirv1.StartShadowRunRequest) (id string, err error) {
	request.Pipeline = "p"
	started, err := r.shadows.StartShadowRun(r.ctx, connect.NewRequest(request))
	if err != nil {
		return "", err
	}
	return started.Msg.GetRun().GetId(), nil
}

// shadow runs a file as a shadow of pipeline p. Input publishes records, and waits until production has read them.
func (r *shadowRig) shadow(request *weirv1.StartShadowRunRequest, input func()) (run *weirv1.ShadowRun) {
	r.t.Helper()
	id, err := r.start(request)
	r.must(id, err)
	input()
	r.proceed <- struct{}{}
	eventually(r.t, "the run ends", func() bool {
		got, err := r.shadows.GetShadowRun(r.ctx, connect.NewRequest(&weirv1.GetShadowRunRequest{Pipeline: "p", Id: id}))
		r.must(got, err)
		run = got.Msg.GetRun()
		return run.GetSummary() != ""
	})
	return run
}

// expect checks the result of a run, and the differing keys of all of its outputs.
func (r *shadowRig) expect(run *weirv1.ShadowRun, state weirv1.ShadowRun_State, keys ...string) {
	r.t.Helper()
	var got []string
	for _, o := range run.GetOutputs() {
		for _, d := range o.GetDifferences() {
			got = append(got, d.GetKey())
		}
	}
	if run.GetState() != state || !slices.Equal(got, keys) {
		r.t.Fatalf("want %s for the keys %v, got %.3000s", state, keys, run.String())
	}
}

func (r *shadowRig) savepoints() int {
	return len(slices.Collect(r.server.controller().raft.View().Savepoints()))
}

const (
	identical = weirv1.ShadowRun_STATE_IDENTICAL
	different = weirv1.ShadowRun_STATE_DIFFERENT
)

func TestAShadowRunFindsTheBugOfTheExample(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "payments", "copies")
	example := func(name string) string {
		text, err := os.ReadFile(filepath.Join("../../examples/24-shadow", name))
		r.must(text, err)
		return editingSettings + "SET 'parallelism.default' = '2';" + string(text)
	}
	const copies = "CREATE TABLE copies (id STRING, account INT) WITH ('connector' = 'topic', 'topic' = 'copies');"
	deployed := example("accounts.sql") + copies + "INSERT INTO copies SELECT UUID(), account FROM payments;"
	r.mustApply(&weirv1.ApplyPipelineRequest{File: deployed}, nil)
	rounds := 0
	pay := func() {
		rounds++
		r.send("payments", 10_000, func(i int) string { return fmt.Sprintf(`{"account":%d,"amount":%d}`, i, i%1000) })
		r.until("SELECT COUNT(*), MIN(payments), MAX(payments) FROM accounts", []string{fmt.Sprintf("[10000,%d,%[1]d]", rounds)})
	}
	pay()
	thousands := []string{"1000", "10000", "2000", "3000", "4000", "5000", "6000", "7000", "8000", "9000"}

	run := r.shadow(&weirv1.StartShadowRunRequest{File: strings.Replace(deployed, example("accounts.sql"), example("accounts-v2.sql"), 1)}, pay)
	r.expect(run, different, thousands...)
	if d := run.GetOutputs()[1].GetDifferences()[0]; run.GetInputRecords() != 10_000 || !slices.Equal(d.GetProductionRows(), []string{`{"account":1000,"payments":2,"total":0}`}) {
		t.Errorf("%d records, and %v", run.GetInputRecords(), d)
	}
	stdout, _, exit := weir(t, r.url, "pipeline", "shadow", "p")
	if exit != 8 || !strings.Contains(stdout, "view accounts, by account: differences in 10 of 10,000 keys") || !strings.Contains(stdout, "column id of sink copies is non-deterministic") {
		t.Errorf("exit code %d: %s", exit, stdout)
	}

	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: deployed}, pay), identical)

	// A new aggregate has no state, so it is recomputed: four payments of 999 become four of 998.
	run = r.shadow(&weirv1.StartShadowRunRequest{File: strings.Replace(deployed, "SUM(amount)", "SUM(LEAST(amount, 998))", 1)}, pay)
	r.expect(run, different, "1999", "2999", "3999", "4999", "5999", "6999", "7999", "8999", "999", "9999")
	if d := run.GetOutputs()[1].GetDifferences()[0]; !slices.Equal(d.GetShadowRows(), []string{`{"account":1999,"payments":4,"total":3992}`}) {
		t.Errorf("after a backfill: %v", d)
	}

	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: deployed}, func() {}), weirv1.ShadowRun_STATE_INCONCLUSIVE)
	r.until(copies+"SELECT COUNT(*) FROM copies", []string{"[40000]"})
	r.until("SELECT SUM(total) FROM accounts", []string{fmt.Sprintf("[%d]", 4*10*999*1000/2)})
	if r.savepoints() != 0 || runningQueries(r.server) > 1 { // the pipeline has an account unless it is asleep
		t.Errorf("%d savepoints and %+v remain", r.savepoints(), r.server.memory.Usage())
	}
}

// The output of these queries depends on the order of records across partitions, and on when watermarks advance.
func TestAShadowRunOfAnUnchangedPipelineIsDeterministic(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "events")
	const script = editingSettings + `SET 'parallelism.default' = '3';
CREATE TABLE events (k INT, v BIGINT, ts AS TO_TIMESTAMP_LTZ(v * 7919 % 500 + v, 3), pt AS PROCTIME(), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE MATERIALIZED VIEW latest AS SELECT k, LAST_VALUE(v) AS v, COUNT(*) AS n FROM events GROUP BY k;
CREATE TABLE windows (k INT, w TIMESTAMP(3), n BIGINT) WITH ('connector' = 'blackhole');
CREATE TABLE pairs (k INT, v BIGINT, seen TIMESTAMP_LTZ(3)) WITH ('connector' = 'blackhole');
INSERT INTO windows SELECT k, window_start, COUNT(*) FROM TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '1' SECOND) GROUP BY k, window_start, window_end;
INSERT INTO pairs SELECT k, v, CURRENT_TIMESTAMP FROM events;`
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	sent := 0
	input := func() {
		for range 20 {
			r.send("events", 500, func(i int) string { return fmt.Sprintf(`{"k":%d,"v":%d}`, i%7, sent+i) })
			sent += 500
		}
		r.until("SELECT SUM(n) FROM latest", []string{fmt.Sprintf("[%d]", sent)})
	}
	input()
	run := r.shadow(&weirv1.StartShadowRunRequest{File: script}, input)
	if r.expect(run, identical); strings.Contains(run.String(), "not compared") || slices.ContainsFunc(run.GetOutputs(), func(o *weirv1.ShadowOutput) bool { return o.GetKeys() == 0 }) {
		t.Errorf("the comparison is incomplete: %v", run)
	}
}

func TestARandomValueInOneKeyHidesNoOtherKey(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "events")
	script := func(otherwise string) string {
		return editingSettings + "CREATE TABLE events (k INT) WITH ('connector' = 'topic', 'topic' = 'events');" +
			"CREATE MATERIALIZED VIEW tags AS SELECT k, IF(k = 5, UUID(), " + otherwise + ") AS tag FROM events"
	}
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script("'a'")}, nil)
	sent := 0
	input := func() {
		sent += 100
		r.send("events", 100, func(i int) string { return fmt.Sprintf(`{"k":%d}`, i) })
		r.until("SELECT COUNT(*) FROM tags", []string{fmt.Sprintf("[%d]", sent)})
	}
	for otherwise, want := range map[string]weirv1.ShadowRun_State{"'a'": identical, "'b'": different, "IF(k = 7, 'b', 'a')": weirv1.ShadowRun_STATE_INCONCLUSIVE} {
		if run := r.shadow(&weirv1.StartShadowRunRequest{File: script(otherwise)}, input); run.GetState() != want {
			t.Errorf("%s: got %.1000s, want %s", otherwise, run.String(), want)
		}
	}
}

func TestAShadowRunReusesTheAnswersOfProduction(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	model := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"choices": []any{map[string]any{"message": map[string]any{"content": fmt.Sprint(requests.Add(1))}}}})
	}))
	defer model.Close()
	r := startShadowRig(t, Options{Roles: []Role{RoleController, RoleGateway}}, "reviews")
	launchForTest(t, Options{Roles: []Role{RoleWorker}, Join: []string{r.url}, WorkerID: "w1", Slots: 4})
	names := fmt.Sprintf("CREATE TABLE names (k INT, name STRING, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'sqlite', 'path' = '%s/names.db', 'table' = 'names', 'cache_ttl' = '1m');", r.dir)
	fill := "SET 'pipeline.name' = 'fill';" + names + "INSERT INTO names VALUES (1, 'a'), (2, 'b');"
	r.must(r.pipelines.ApplyPipeline(r.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: fill})))
	eventually(t, "the table is filled", func() bool {
		stdout, _, _ := weir(t, r.url, "pipeline", "list")
		return strings.Contains(stdout, "finished")
	})
	script := editingSettings + names + fmt.Sprintf(`
CREATE TABLE reviews (k INT, body STRING, pt AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'reviews');
CREATE MODEL m INPUT (review STRING) OUTPUT (label STRING) WITH ('provider' = 'openai', 'endpoint' = '%s/chat/completions', 'model' = 'm');
CREATE VIEW named AS SELECT r.k, body, name FROM reviews r LEFT JOIN names FOR SYSTEM_TIME AS OF r.pt ON r.k = names.k;
CREATE MATERIALIZED VIEW labels AS SELECT k, body, name, label FROM ML_PREDICT(TABLE named, MODEL m, DESCRIPTOR(body));`, model.URL)
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	rounds := 0
	input := func() {
		rounds++
		r.send("reviews", 3, func(i int) string { return fmt.Sprintf(`{"k":%d,"body":"text %d %d"}`, i, rounds, i) })
		r.until("SELECT COUNT(*) FROM labels", []string{fmt.Sprintf("[%d]", 3*rounds)})
	}
	input() // fills the lookup cache

	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: script}, input), identical)

	edited := strings.Replace(script, "r.k, body, name", "r.k, IF(name = 'b', UPPER(body), body) AS body, name", 1)
	run := r.shadow(&weirv1.StartShadowRunRequest{File: edited, Key: []string{"k"}, AllowDroppedState: true}, input)
	r.expect(run, different, "null", "2") // the dead letter has no key
	if calls := run.GetUnansweredCalls(); len(calls) != 1 || calls[0].GetNewCalls() != 1 || calls[0].GetUnrecordedCalls() != 0 || requests.Load() != 9 {
		t.Errorf("%v after %d requests", calls, requests.Load())
	}
}

func TestAShadowRunOfStatefulFunctions(t *testing.T) {
	t.Parallel()
	wasm := workflowModules(t) // before the rig's timeout starts
	r := startShadowRig(t, Options{wasmCacheDir: udftest.CacheDir()}, "reports")
	modules, functions := weirv1connect.NewModuleServiceClient(http.DefaultClient, r.url), weirv1connect.NewFunctionServiceClient(http.DefaultClient, r.url)
	push := func(version string) {
		r.must(modules.PushModule(r.ctx, connect.NewRequest(&weirv1.PushModuleRequest{Name: "script", Wasm: wasm[version]})))
	}
	call := func(id, commands string) {
		r.must(functions.Call(r.ctx, connect.NewRequest(&weirv1.CallRequest{Message: &weirv1.FunctionMessage{Type: "test/script", Id: id, Typename: "io.weir/text", Value: []byte(commands)}})))
	}
	const file = "pipeline: p\nmodule: script\nendpoints: {api: {url: 'http://api.invalid'}}\nfunctions: {call_timeout: 1m, egress: [{id: test/reports, topic: reports}]}\n"
	push("1")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: file}, nil)
	call("a", "count;bank x")
	push("2")
	run := r.shadow(&weirv1.StartShadowRunRequest{File: file}, func() {
		call("a", "count")
		call("b", "bank x")
	})
	r.expect(run, different, `"a"`)
	if text := run.String(); !strings.Contains(text, "count 2 in version 1") || !strings.Contains(text, "count 2 in version 2") {
		t.Error(text)
	}
}

func TestAShadowRunReadsKafkaAndFiles(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*editing) backfillSource{"kafka": kafkaSource, "files": func(e *editing) backfillSource { return fileSource(e, true) }} {
		t.Run(name, func(t *testing.T) {
			r := startShadowRig(t, Options{})
			source := open(r.editing)
			script := editingSettings + "CREATE TABLE accounts (id INT, balance INT) WITH (" + source.options + ");" +
				"CREATE MATERIALIZED VIEW totals AS SELECT id, SUM(balance) AS total FROM accounts WHERE balance < 100 GROUP BY id"
			source.write(account{1, 10})
			r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
			r.until("SELECT * FROM totals", []string{"[1,10]"})
			saved, err := r.server.controller().services.savepoints.Create(r.ctx, &weirv1.CreateSavepointRequest{Pipeline: "p"})
			r.must(saved, err)
			for _, a := range []account{{1, 20}, {1, 1}, {2, 2}} {
				source.write(a)
			}
			r.until("SELECT * FROM totals", []string{"[1,31]", "[2,2]"})
			r.must(r.pipelines.StopPipeline(r.ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: "p"})))
			eventually(t, "the pipeline stops", func() bool {
				stdout, _, _ := weir(t, r.url, "pipeline", "list")
				return strings.Contains(stdout, "stopped")
			})
			source.write(account{2, 50}) // production has not read it
			run := r.shadow(&weirv1.StartShadowRunRequest{File: strings.Replace(script, "< 100", "< 20", 1), FromSavepoint: saved.GetSavepoint().GetId()}, func() {})
			r.expect(run, different, "1")
			if got := run.GetOutputs()[0].GetDifferences()[0].GetShadowRows(); !slices.Equal(got, []string{`{"id":1,"total":11}`}) || r.savepoints() != 1 {
				t.Errorf("%v, with %d savepoints", got, r.savepoints())
			}
		})
	}
}

func TestAShadowRunCommitsNoKafkaOffsets(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{})
	source, admin := kafkaSource(r.editing), kadm.NewClient(kafkatest.Shared(t).Client(t))
	group := "shadow-" + rand.Text()
	script := func(group string) string {
		return editingSettings + "CREATE TABLE accounts (id INT, balance INT) WITH (" + source.options + ", 'group' = '" + group + "');" +
			"CREATE MATERIALIZED VIEW totals AS SELECT SUM(balance) AS total FROM accounts"
	}
	committed := func(group string) (records int64) {
		var offsets kadm.OffsetResponses
		eventually(t, "the group coordinator has started", func() bool {
			var err error
			offsets, err = admin.FetchOffsets(r.ctx, group)
			return err == nil || errors.Is(err, kerr.GroupIDNotFound)
		})
		offsets.Each(func(o kadm.OffsetResponse) { records += o.At })
		return records
	}
	source.write(account{1, 10})
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script(group)}, nil)
	r.until("SELECT * FROM totals", []string{"[10]"})
	saved, err := r.server.controller().services.savepoints.Create(r.ctx, &weirv1.CreateSavepointRequest{Pipeline: "p"})
	r.must(saved, err)
	source.write(account{1, 1})
	source.write(account{2, 2})
	eventually(t, "production commits its offsets", func() bool { return committed(group) == 3 })
	r.must(r.pipelines.StopPipeline(r.ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: "p"})))
	eventually(t, "the pipeline stops", func() bool {
		stdout, _, _ := weir(t, r.url, "pipeline", "list")
		return strings.Contains(stdout, "stopped")
	})

	// A replay ends at production's offsets, so they are reset to make a commit visible.
	offsets, err := admin.FetchOffsets(r.ctx, group)
	r.must(offsets, err)
	reset := kadm.Offsets{}
	offsets.Each(func(o kadm.OffsetResponse) { reset.AddOffset(o.Topic, o.Partition, 0, -1) })
	r.must(nil, admin.CommitAllOffsets(r.ctx, group, reset))
	for _, shadowGroup := range []string{group, group + "-new"} {
		run := r.shadow(&weirv1.StartShadowRunRequest{File: script(shadowGroup), FromSavepoint: saved.GetSavepoint().GetId()}, func() {})
		if r.expect(run, identical); run.GetInputRecords() != 2 || committed(group) != 0 || committed(shadowGroup) > 0 {
			t.Errorf("after %d records, production's group is at %d and the shadow's at %d", run.GetInputRecords(), committed(group), committed(shadowGroup))
		}
	}
}

func TestShadowRunsAreRejectedCanceledAndCleanedUp(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "a", "b")
	script := func(options string) string {
		return editingSettings + "CREATE TABLE t (n INT) WITH (" + options + "); CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n FROM t"
	}
	deployed := script("'connector' = 'topic', 'topic' = 'a'")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: deployed}, nil)
	for want, request := range map[string]*weirv1.StartShadowRunRequest{
		"uses the connector datagen":                  {File: script("'connector' = 'datagen'")},
		"which the production pipeline does not read": {File: script("'connector' = 'topic', 'topic' = 'b'")},
		"the file defines pipeline q":                 {File: strings.Replace(deployed, "'p'", "'q'", 1)},
		`the columns ["m"]`:                           {File: deployed, IgnoreColumns: []string{"n", "m"}},
		`savepoint "s99" of pipeline p`:               {File: deployed, FromSavepoint: "s99"},
		"between 0 and 1h":                            {File: deployed, DurationMs: 1 << 62},
		"no such pipeline in namespace":               {File: deployed, Namespace: "other"},
	} {
		if _, err := r.start(request); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	r.must(r.start(&weirv1.StartShadowRunRequest{File: deployed}))
	if _, err := r.start(&weirv1.StartShadowRunRequest{File: deployed}); !strings.Contains(fmt.Sprint(err), "already has an active shadow run") || r.savepoints() != 1 {
		t.Fatalf("a second run: %v, with %d savepoints", err, r.savepoints())
	}
	fork, exported := slices.Collect(r.server.controller().raft.View().Savepoints())[0], filepath.Join(r.dir, "fork")
	if _, stderr, exit := weir(t, r.url, "savepoint", "export", fork.ID, exported); exit != 0 {
		t.Fatal(stderr)
	}
	if _, stderr, exit := weir(t, r.url, "pipeline", "shadow", "p", "--cancel"); exit != 0 || r.savepoints() != 0 {
		t.Errorf("%d savepoints remain: %s", r.savepoints(), stderr)
	}

	// Users cannot take the label of a temporary savepoint, and their imported copy of one is kept.
	for _, command := range [][]string{{"create", "p"}, {"import", exported}} {
		if _, stderr, _ := weir(t, r.url, "savepoint", command[0], command[1], "--label", fork.Label); !strings.Contains(stderr, "reserved") {
			t.Errorf("%s with the reserved label: %s", command[0], stderr)
		}
	}
	if _, stderr, exit := weir(t, r.url, "savepoint", "import", exported); exit != 0 {
		t.Fatal(stderr)
	}

	// A controller that was killed leaves a savepoint without a run.
	p, _ := r.server.controller().raft.View().PipelineNamed("default", "p")
	_, _ = r.server.controller().services.savepoints.CreateForShadowRun(r.ctx, p, "lost") // it can be deleted before it is returned
	eventually(t, "the savepoint is deleted", func() bool { return r.savepoints() == 1 })

	r.must(r.start(&weirv1.StartShadowRunRequest{File: deployed}))
	r.must(r.pipelines.StopPipeline(r.ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: "p"})))
	eventually(t, "the pipeline is deleted, and its run ends", func() bool {
		_, _ = r.pipelines.DeletePipeline(r.ctx, connect.NewRequest(&weirv1.DeletePipelineRequest{Name: "p"})) // it fails until the job has stopped
		return r.savepoints() == 1
	})
}

func TestAShadowRunWithABackfillComparesStoredRows(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "payments", "sums")
	script := func(filter string) string {
		query := " SELECT account, SUM(amount) AS total FROM payments WHERE " + filter + " GROUP BY account;"
		return editingSettings + `CREATE TABLE payments (account INT, amount INT) WITH ('connector' = 'topic', 'topic' = 'payments');
			CREATE TABLE sums (account INT, total INT, PRIMARY KEY (account) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'sums');
			INSERT INTO sums` + query + "CREATE MATERIALIZED VIEW totals AS" + query
	}
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script("amount > 0")}, nil)
	r.send("payments", 5, func(i int) string { return fmt.Sprintf(`{"account":%d,"amount":%[1]d}`, i) })
	total := 15
	pay := func() { // the accounts that the change affects receive no further input
		total += 10
		r.send("payments", 1, func(int) string { return `{"account":5,"amount":10}` })
		r.until("SELECT SUM(total) FROM totals", []string{fmt.Sprintf("[%d]", total)})
	}
	pay()
	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: script("amount > 2"), Backfill: true}, pay), different, "1", "2", "1", "2")
	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: script("amount >= 1"), Backfill: true}, func() {}), identical)

	const appends = "CREATE TABLE discarded (account INT) WITH ('connector' = 'blackhole'); INSERT INTO discarded SELECT account FROM payments;"
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script("amount > 0") + appends, AllowDroppedState: true}, nil)
	pay()
	r.expect(r.shadow(&weirv1.StartShadowRunRequest{File: script("amount > 0") + appends, Backfill: true}, func() {}), weirv1.ShadowRun_STATE_INCONCLUSIVE)

	// After a change without a backfill, the stored rows differ from those of the unchanged query.
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script("amount > 1"), AllowDroppedState: true}, nil)
	r.send("payments", 1, func(int) string { return `{"account":9,"amount":1000}` })
	r.until("SELECT total FROM totals WHERE account = 9", []string{"[1000]"})
	run := r.shadow(&weirv1.StartShadowRunRequest{File: script("amount > 1"), Backfill: true}, func() {})
	if run.GetState() != different || run.GetOutputs()[1].GetDifferingKeys() == 0 {
		t.Errorf("got %v", run)
	}
}
