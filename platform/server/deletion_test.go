package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/engine/operator/function/udf/udftest"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// expectFailure runs a command that must fail with a message.
func expectFailure(t *testing.T, url, want string, args ...string) {
	t.Helper()
	if _, stderr, exit := weir(t, url, args...); exit == 0 || !strings.Contains(stderr, want) {
		t.Fatalf("weir %v: exit code %d, want an error with %q: %s", args, exit, want, stderr)
	}
}

func TestWorkflowsAndUnreadMessagesAreKept(t *testing.T) {
	t.Parallel()
	wasm := workflowModules(t)
	var ahead atomic.Int64
	a := startWithStore(t, t.TempDir(), Options{wasmCacheDir: udftest.CacheDir(), Clock: func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }})
	must := func(_ any, err error) {
		t.Helper()
		a.check(err)
	}
	send := func(id, commands string) {
		must(weirv1connect.NewFunctionServiceClient(http.DefaultClient, a.URL()).Send(a.ctx, connect.NewRequest(&weirv1.SendRequest{
			Messages: []*weirv1.FunctionMessage{{Type: "test/script", Id: id, Typename: "io.weir/text", Value: []byte(commands)}}})))
	}
	awaitWorkflow := func(id string) {
		eventually(t, id+" is suspended", func() bool {
			stdout, _, _ := weir(t, a.URL(), "function", "workflow", "list")
			return strings.Contains(stdout, id)
		})
	}
	expectStored := func(want uint64) {
		t.Helper()
		a.check(a.controller().services.pipelines.TrimMessages(a.ctx))
		topic, _ := a.controller().services.topics.Topic("default", "flows-messages")
		if s, err := jetstream.Stand(a.ctx, a.controller().nats.conn, topic); err != nil || s.Messages != want || topic.MaxAge != 0 {
			t.Fatalf("%d messages are stored for %s, want %d without a maximum age: %v", s.Messages, topic.MaxAge, want, err)
		}
	}
	a.run(0, "topic create reports")
	must(weirv1connect.NewModuleServiceClient(http.DefaultClient, a.URL()).PushModule(a.ctx, connect.NewRequest(&weirv1.PushModuleRequest{Name: "script", Wasm: wasm["1"]})))
	must(a.pipelineClient().ApplyPipeline(a.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{
		File: "pipeline: flows\nmodule: script\nendpoints: {api: {url: 'http://127.0.0.1:1'}}\nfunctions: {egress: [{id: test/reports, topic: reports}]}\n"})))
	send("first", "signal")
	send("second", "signal")
	awaitWorkflow("second")
	expectFailure(t, a.URL(), "test/script/first", "pipeline", "delete", "flows")
	if p, _ := a.controller().raft.View().PipelineNamed("default", "flows"); !pipelines.Runs(p) {
		t.Error("the rejected deletion has stopped the pipeline")
	}

	a.run(0, "pipeline stop flows")
	send("third", "signal")
	expectFailure(t, a.URL(), "unread messages", "pipeline", "delete", "flows")
	earlier := &catalog.SetTopicRetention{Namespace: "default", Name: "flows-messages", Retention: catalog.Retention{MaxAgeMs: (7 * 24 * time.Hour).Milliseconds()}}
	must(a.controller().raft.Propose(a.ctx, earlier))
	expectStored(3)
	ahead.Store(int64(8 * 24 * time.Hour))
	expectStored(1)
	a.run(0, "pipeline resume flows")
	awaitWorkflow("third")
	a.run(0, "pipeline delete flows --accept-data-loss")
}

func TestMessagesThatWaitForARemoteFunctionAreKept(t *testing.T) {
	t.Parallel()
	called := make(chan struct{})
	signal := sync.OnceFunc(func() { close(called) })
	unavailable := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		signal()
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer unavailable.Close()
	a := startWithStore(t, t.TempDir(), Options{})
	_, err := a.pipelineClient().ApplyPipeline(a.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{
		File: "pipeline: calls\nfunctions: {remote: [{types: [test/remote], url: '" + unavailable.URL + "'}]}\n"}))
	a.check(err)
	_, err = weirv1connect.NewFunctionServiceClient(http.DefaultClient, a.URL()).Send(a.ctx, connect.NewRequest(&weirv1.SendRequest{
		Messages: []*weirv1.FunctionMessage{{Type: "test/remote", Id: "a", Typename: "io.weir/text", Value: []byte("hello")}}}))
	a.check(err)
	select {
	case <-called: // a request waits for the checkpoint that contains its message
	case <-a.ctx.Done():
		t.Fatal("the function was not called")
	}
	expectFailure(t, a.URL(), "the messages that are queued in", "pipeline", "delete", "calls")
	a.run(0, "pipeline delete calls --accept-data-loss")
}

func TestARecreatedInsertMustBeNamed(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	const insert = "INSERT INTO copies SELECT k FROM source"
	r.cli("topic", "create", "copies")
	r.publish("events", 0, `{"k":"a"}`)
	r.cli("sql", "-e", "CREATE PERSISTENT TABLE source (k STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json')")
	r.cli("sql", "-e", "CREATE PERSISTENT TABLE copies (k STRING) WITH ('connector' = 'topic', 'topic' = 'copies', 'format' = 'json')")
	define := func(sql string) error {
		_, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, r.url).DefineTables(r.ctx, connect.NewRequest(&weirv1.DefineTablesRequest{Sql: sql}))
		return err
	}
	r.check(nil, define("CREATE PIPELINE first AS "+insert))
	r.until("SELECT COUNT(*) FROM copies", []string{"[1]"})
	r.check(nil, define("DROP PIPELINE first"))
	r.restart()
	if err := define(insert); err == nil || !strings.Contains(err.Error(), "could be duplicated") {
		t.Fatalf("recreating the insert: %v", err)
	}
	r.check(nil, define("CREATE PIPELINE second AS "+insert))
	r.until("SELECT COUNT(*) FROM copies", []string{"[2]"})
	r.check(nil, define("DROP PIPELINE second"))

	r.cli("topic", "delete", "copies")
	r.cli("topic", "create", "copies")
	r.check(nil, define(insert))
	r.until("SELECT COUNT(*) FROM copies", []string{"[1]"})
}
