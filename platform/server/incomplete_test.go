package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// incompleteRig is a server that can restart, with the pipeline p and a topic of one partition.
type incompleteRig struct {
	*editing
	server *process
}

func startIncompleteRig(t *testing.T) *incompleteRig {
	ctx, cancel := context.WithTimeout(t.Context(), *editTimeout)
	t.Cleanup(cancel)
	r := &incompleteRig{editing: &editing{t: t, ctx: ctx, dir: t.TempDir()}}
	r.restart()
	t.Cleanup(func() { r.server.Close() })
	r.cli("topic", "create", "events", "--partitions", "1")
	return r
}

func (r *incompleteRig) check(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *incompleteRig) restart() {
	if r.server != nil {
		r.check(nil, r.server.Close())
	}
	s, err := launch(context.WithoutCancel(r.ctx), Options{DataDir: r.dir, Listen: "127.0.0.1:0", Postgres: "127.0.0.1:0", LogBytes: 1 << 30, Slots: 16})
	r.check(s, err)
	r.server, r.url = s, s.URL()
	r.topics, r.pipelines = weirv1connect.NewTopicServiceClient(http.DefaultClient, r.url), weirv1connect.NewPipelineServiceClient(http.DefaultClient, r.url)
}

func (r *incompleteRig) cli(args ...string) string {
	r.t.Helper()
	stdout, stderr, exit := weir(r.t, r.url, args...)
	if exit != 0 {
		r.t.Fatalf("weir %v: exit code %d: %s%s", args, exit, stdout, stderr)
	}
	return stdout + stderr
}

func (r *incompleteRig) http(method, path, body string) string {
	request, _ := http.NewRequestWithContext(r.ctx, method, r.url+path, strings.NewReader(body))
	response, err := http.DefaultClient.Do(request)
	r.check(nil, err)
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

// marks formats the incomplete results as name=dead letters/late rows/gaps, followed by ! if a backfill is missing, and
// by ? if a sink has diverged.
func (r *incompleteRig) marks() string {
	list, err := r.pipelines.ListPipelines(context.WithoutCancel(r.ctx), connect.NewRequest(&weirv1.ListPipelinesRequest{}))
	r.check(list, err)
	var out []string
	for _, m := range list.Msg.GetPipelines()[0].GetIncomplete() {
		if m.GetUnknown() && r.ctx.Err() == nil { // the machine is overloaded
			return r.marks()
		}
		text := fmt.Sprintf("%s=%d/%d/%d", m.GetName(), m.GetDeadLetters(), m.GetLateRows(), m.GetInputGaps())
		if m.GetNotBackfilled() {
			text += "!"
		}
		if m.GetDiverged() {
			text += "?"
		}
		out = append(out, text)
	}
	return strings.Join(out, " ")
}

func (r *incompleteRig) expect(want string) {
	r.t.Helper()
	if got := r.marks(); got != want {
		r.t.Fatalf("incomplete results: %q, want %q", got, want)
	}
}

func (r *incompleteRig) await(want string) {
	r.t.Helper()
	for r.marks() != want && r.ctx.Err() == nil {
		time.Sleep(20 * time.Millisecond)
	}
	r.expect(want)
}

func TestMissingRowsAreCountedOnceThroughEveryKindOfRestart(t *testing.T) {
	r := startIncompleteRig(t)
	const script = editingSettings + `CREATE TABLE events (k INT, v INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM events;
CREATE MATERIALIZED VIEW q AS SELECT k, 10 / v AS q FROM events;
CREATE MATERIALIZED VIEW w AS SELECT k, window_start, COUNT(*) AS n FROM TABLE(TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) GROUP BY k, window_start, window_end;`
	const row = `{"k":%d,"v":%d,"ts":"2020-01-01 00:%02d:00"}`
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	r.publish("events", 0, row, 0, 1, 1)
	r.publish("events", 0, row, 0, 1, 30)
	r.until("SELECT n FROM w", []string{"[1]"})
	r.expect("")

	// Each round adds a malformed record, and a row that is late for w and fails in q.
	rounds := 0
	publish := func() {
		rounds++
		r.publish("events", 0, "{")
		r.publish("events", 0, row, rounds, 0, 1)
	}
	commit := func() { r.until("SELECT n FROM n", []string{fmt.Sprintf("[%d]", 2+rounds)}) }
	want := func() string { return fmt.Sprintf("n=%d/0/0 q=%d/0/0 w=%[1]d/%[1]d/0", rounds, 2*rounds) }
	rescale := func(n uint32) {
		r.rescale("", n)
		r.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetRunningParallelism() == n })
	}

	// The first attempt ends after its counts are written, but before they are committed.
	written, release := r.holdAt(failpoint.CheckpointWritten)
	publish()
	written()
	before := r.describe("p")
	r.server.controller().services.scheduler.Tell(scheduler.InterruptRequested{UID: before.GetUid()})
	r.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetAttempt() > before.GetAttempt() })
	release()
	commit()
	for _, disturb := range []func(){
		func() { rescale(3) },
		r.restart,
		func() { rescale(2) },
		func() {
			r.mustApply(&weirv1.ApplyPipelineRequest{File: "SET 'pipeline.sleep' = '1 s';" + script}, nil)
			r.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetAsleepSince() != nil })
		},
	} {
		disturb()
		r.expect(want())
		publish()
		commit()
		r.expect(want())
	}
	r.untilDeadLetters(10)
	r.cli("pipeline", "acknowledge", "p")
	r.restart()
	r.expect("n=5/0/0 q=10/0/0 w=5/0/0")
	r.cli("deadletter", "delete", "p", "--up-to", "999999999")
	r.expect("")
	publish()
	commit()
	r.expect("n=1/0/0 q=2/0/0 w=1/1/0")
}

const quotientsScript = editingSettings + eventsTable + "CREATE MATERIALIZED VIEW v AS SELECT k, SUM(10 / v) AS q FROM events GROUP BY k;"

func TestEveryInterfaceReportsAnIncompleteView(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.mustApply(&weirv1.ApplyPipelineRequest{File: quotientsScript}, nil)
	r.publish("events", 0, `{"k":1,"v":0}`)
	r.await("v=1/0/0")
	config, err := pgconn.ParseConfig("postgres://ann@" + r.server.PostgresAddress() + "/?sslmode=disable")
	r.check(config, err)
	var notices string
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices += n.Message }
	conn, err := pgconn.ConnectConfig(r.ctx, config)
	r.check(conn, err)
	defer conn.Close(r.ctx)
	r.check(conn.Exec(r.ctx, "SELECT * FROM v").ReadAll())
	doctor, _, _ := weir(t, r.url, "doctor")
	const message = "v is incomplete: 1 dead letter"
	for i, c := range []struct{ got, want string }{
		{notices, message},
		{doctor, message},
		{r.cli("sql", "-e", "SELECT * FROM v"), message},
		{r.cli("sql", "-e", "SELECT * FROM v WHERE k = 1"), message},
		{r.cli("why", "p"), message},
		{r.cli("pipeline", "status", "p"), message},
		{r.cli("pipeline", "list"), "v (1)"},
		{r.http("POST", "/v1/sql", "SELECT * FROM v"), `"incomplete":[{"view":"v","pipeline":"p","dead_letters":1,`},
		{r.http("GET", "/v1/views/v/rows?key=1", ""), `"incomplete":{"view":"v","pipeline":"p","dead_letters":1,`},
		{r.http("GET", "/metrics", ""), `weir_result_incomplete{cause="dead_letters",kind="view",namespace="default",pipeline="p",result="v"} 1`},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("output %d lacks %q: %.2000s", i, c.want, c.got)
		}
	}
}

func TestExpiredDeadLettersCountUnlessTheyWereHandled(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.mustApply(&weirv1.ApplyPipelineRequest{File: quotientsScript}, nil)
	r.publish("events", 0, "{")
	r.untilDeadLetters(1)
	// The deletion stops between the journal and the ledger, and the next process completes it.
	letters := r.server.controller().services.pipelines.DeadLetters
	letters.OnDelete = func(context.Context, *catalog.Pipeline, bool) error { return io.ErrClosedPipe }
	if _, err := letters.DeleteLetters(r.ctx, &weirv1.DeleteDeadLettersRequest{Name: "p", UpTo: math.MaxInt64}); !errors.Is(err, io.ErrClosedPipe) {
		t.Fatal(err)
	}
	r.restart()
	r.await("")

	r.publish("events", 0, `{"k":1,"v":0}`)
	r.untilDeadLetters(1)
	r.cli("deadletter", "replay", "p", "--all") // the record fails again
	r.untilDeadLetters(2)
	r.await("v=1/0/0")
	r.cli("topic", "set", "p-dead-letters", "--max-age", "1s")
	r.untilDeadLetters(0)
	r.restart()
	r.expect("v=1/0/0")
	r.cli("pipeline", "acknowledge", "p")
	r.expect("")
}

func TestCountsOutliveTheirOperatorUntilABackfill(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.cli("topic", "create", "out")
	const script = quotientsScript + "CREATE TABLE o (q INT) WITH ('connector' = 'topic', 'topic' = 'out'); INSERT INTO o SELECT 20 / k FROM events;"
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	r.publish("events", 0, `{"k":0,"v":0}`)
	r.await("o=1/0/0 v=1/0/0")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, "20 / k", "30 / k", 1)}, nil)
	r.publish("events", 0, `{"k":0,"v":5}`)
	r.until("SELECT * FROM v", []string{"[0,2]"})
	r.expect("o=2/0/0 v=1/0/0")

	r.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(quotientsScript, "10 / v", "10 / (v + 1)", 1), Backfill: true}, nil)
	r.until("SELECT * FROM v", []string{"[0,11]"})
	r.expect("")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: quotientsScript, AllowDroppedState: true}, nil)
	r.expect("v=0/0/0!")
	r.cli("pipeline", "acknowledge", "p")
	r.expect("")
}

func TestOnlyTheReadersOfAnInvalidColumnAreIncomplete(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.mustApply(&weirv1.ApplyPipelineRequest{File: quotientsScript + "CREATE MATERIALIZED VIEW k AS SELECT SUM(k) AS n FROM events;"}, nil)
	r.publish("events", 0, `{"k":7,"v":"many"}`)
	r.until("SELECT n FROM k", []string{"[7]"})
	r.expect("v=1/0/0")
	r.untilDeadLetters(1)
	r.cli("deadletter", "delete", "p", "--up-to", "999999999")
	r.expect("")
	r.restart()
	r.publish("events", 0, "{")
	r.publish("events", 0, `{"k":1,"v":"many"}`)
	r.until("SELECT n FROM k", []string{"[8]"})
	r.cli("why", "p")
	r.expect("k=1/0/0 v=2/0/0")
}

func TestARetractionRepairsAResult(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + eventsTable + "CREATE MATERIALIZED VIEW v AS SELECT k, 10 / SUM(v) AS q FROM events GROUP BY k;"}, nil)
	r.publish("events", 0, `{"k":1,"v":0}`)
	r.await("v=1/0/0")
	r.restart()
	r.publish("events", 0, `{"k":1,"v":5}`)
	r.await("")
}

func TestSkippedInputIsReportedUntilItIsAcknowledged(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(quotientsScript, "'events')", "'events', 'on_data_lost' = 'skip')", 1)}, nil)
	r.publish("events", 0, `{"k":1,"v":10}`)
	r.until("SELECT q FROM v", []string{"[1]"})
	for gap := range 2 {
		r.stop("p")
		r.publish("events", 0, `{"k":1,"v":1}`)
		r.cli("topic", "set", "events", "--max-age", "1s")
		for out := ""; !strings.Contains(out, "[[0]]"); time.Sleep(50 * time.Millisecond) { // the query can fail while records expire
			out = r.http("POST", "/v1/sql", eventsTable+"SELECT COUNT(*) FROM events")
		}
		r.cli("topic", "set", "events", "--max-age", "0")
		r.publish("events", 0, `{"k":1,"v":10}`)
		r.check(nil, r.setDesired("p", "running"))
		r.until("SELECT q FROM v", []string{fmt.Sprintf("[%d]", 2+gap)})
		r.restart()
		r.expect("v=0/0/1")
		if got := r.describe("p").GetIncomplete()[0]; got.GetSkippedMessages() != 1 {
			t.Errorf("want 1 skipped message, got %v", got)
		}
		r.cli("pipeline", "acknowledge", "p")
		r.expect("")
	}
}

func TestTheMarkCrossesTopicsAndViews(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	table := func(name string) string {
		return "CREATE TABLE " + name + " (n INT) WITH ('connector' = 'topic', 'topic' = '" + name + "', 'format' = 'json');"
	}
	apply := func(name, statements string) {
		r.check(r.pipelines.ApplyPipeline(r.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{
			File: "SET 'pipeline.name' = '" + name + "'; SET 'execution.checkpointing.interval' = '50 ms';" + statements})))
	}
	for _, topic := range []string{"first", "second", "clean"} {
		r.cli("topic", "create", topic)
	}
	apply("writer", table("events")+table("first")+"INSERT INTO first SELECT n FROM events;")
	apply("relay", table("first")+table("second")+"INSERT INTO second SELECT n FROM first;")
	apply("p", table("second")+table("clean")+"CREATE MATERIALIZED VIEW total AS SELECT SUM(n) AS n FROM second; CREATE MATERIALIZED VIEW intact AS SELECT SUM(n) AS n FROM clean;")
	r.publish("events", 0, `{"n":"one"}`)
	r.publish("events", 0, `{"n":2}`)
	r.until("SELECT n FROM total", []string{"[2]"})
	r.await("total=0/0/0")
	const want = "view total is incomplete: its input topic second depends on pipeline writer (sink first is incomplete: 1 dead letter)"
	if out := r.cli("sql", "-e", "SELECT n FROM total"); !strings.Contains(out, want) {
		t.Errorf("the query prints %q, want %q", out, want)
	}
	if out := r.cli("sql", "-e", "SELECT n FROM second"); !strings.Contains(out, "topic second depends on pipeline writer") {
		t.Errorf("the query of the topic prints %q", out)
	}
	expectFailure(t, r.url, "pipeline relay reads topic first, and sink first is incomplete", "pipeline", "delete", "writer")
	expectFailure(t, r.url, "pipeline p reads topic second", "pipeline", "delete", "relay")
	r.cli("deadletter", "delete", "writer", "--up-to", "999999999")
	r.await("")
	r.cli("pipeline", "delete", "writer")
}

func TestABackfillKeepsTheMarkOfAnAppendOnlySink(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	table := fmt.Sprintf("CREATE TABLE quotients (q INT) WITH ('connector' = 'sqlite', 'path' = '%s/q.db', 'table' = 'q');", t.TempDir())
	script := editingSettings + eventsTable + table + "INSERT INTO quotients SELECT 10 / v FROM events;"
	r.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	r.publish("events", 0, `{"k":1,"v":0}`)
	r.await("quotients=1/0/0")
	corrected := &weirv1.ApplyPipelineRequest{File: strings.Replace(script, "10 / v", "v", 1) + totalView, Backfill: true, AllowDroppedState: true}
	r.mustApply(corrected, nil)
	r.await("quotients=0/0/0!")
	r.cli("pipeline", "acknowledge", "p")
	r.mustApply(corrected, nil)
	r.await("")
}
