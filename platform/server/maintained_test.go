package server

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// accountsScript copies large accounts to a keyed topic. The copy is visible once its checkpoint is complete.
const (
	largeTable     = `CREATE TABLE large (id INT, balance INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'large');`
	accountsScript = `SET 'pipeline.name' = 'p'; SET 'execution.checkpointing.interval' = '100 ms';
CREATE TABLE accounts (id INT, balance INT) WITH ('connector' = 'topic', 'topic' = 'accounts');` + largeTable + `
INSERT INTO large SELECT * FROM accounts WHERE balance > 10;`
)

// runAccounts runs a script over two accounts, and returns when a checkpoint covers both.
func runAccounts(t *testing.T, script string) (ctx context.Context, url string, apply func(*weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	s, err := launch(context.WithoutCancel(ctx), Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", LogBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	for _, name := range []string{"accounts", "large"} {
		if _, err := topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 1})); err != nil {
			t.Fatal(err)
		}
	}
	records := []*weirv1.Record{{Value: []byte(`{"id":1,"balance":50}`)}, {Value: []byte(`{"id":2,"balance":500}`)}}
	if _, err := topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "accounts", Records: records})); err != nil {
		t.Fatal(err)
	}
	apply = func(r *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
		answer, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(ctx, connect.NewRequest(r))
		if err != nil {
			return nil, err
		}
		return answer.Msg, nil
	}
	if _, err := apply(&weirv1.ApplyPipelineRequest{File: script}); err != nil {
		t.Fatal(err)
	}
	until(ctx, t, s.URL(), largeTable+"SELECT id FROM large", []string{"[1]", "[2]"})
	return ctx, s.URL(), apply
}

func TestApplyStopsBeforeResultsBecomeStale(t *testing.T) {
	t.Parallel()
	ctx, url, apply := runAccounts(t, accountsScript)
	narrowed := strings.Replace(accountsScript, "> 10", "> 100", 1)
	const view = "CREATE MATERIALIZED VIEW total AS SELECT SUM(balance) AS balance FROM accounts;"
	for script, want := range map[string]string{narrowed: "sink large has a changed query", narrowed + view: "view total is new"} {
		if _, err := apply(&weirv1.ApplyPipelineRequest{File: script}); connect.CodeOf(err) != connect.CodeFailedPrecondition || !strings.Contains(err.Error(), want) {
			t.Errorf("apply returned %v, want a rejection because %s", err, want)
		}
	}
	if _, err := apply(&weirv1.ApplyPipelineRequest{File: narrowed + view, Backfill: true}); err != nil {
		t.Fatal(err)
	}
	until(ctx, t, url, largeTable+"SELECT id FROM large", []string{"[2]"})
	until(ctx, t, url, "SHOW VIEWS", []string{`["total"]`})
	until(ctx, t, url, "SELECT balance FROM total", []string{"[550]"})
}

func TestABackfillThatWouldRebuildNothingIsReported(t *testing.T) {
	t.Parallel()
	_, _, apply := runAccounts(t, accountsScript)
	const views = `SET 'pipeline.name' = 'views'; CREATE TABLE accounts (id INT) WITH ('connector' = 'topic', 'topic' = 'accounts');
CREATE MATERIALIZED VIEW ids AS SELECT id FROM accounts;`
	if _, err := apply(&weirv1.ApplyPipelineRequest{File: views}); err != nil {
		t.Fatal(err)
	}
	r, err := apply(&weirv1.ApplyPipelineRequest{File: views + "SET 'parallelism.default' = '2';", Backfill: true})
	if err != nil || len(r.GetWarnings()) != 1 || !strings.Contains(r.GetWarnings()[0].GetMessage(), "--backfill has no effect") {
		t.Errorf("apply returned the warnings %v and error %v", r.GetWarnings(), err)
	}
	const fromEnd = `CREATE TABLE recent (id INT) WITH ('connector' = 'topic', 'topic' = 'accounts', 'start' = 'latest');
CREATE MATERIALIZED VIEW total AS SELECT COUNT(*) AS n FROM (SELECT id FROM accounts UNION ALL SELECT id FROM recent);`
	if _, err := apply(&weirv1.ApplyPipelineRequest{File: accountsScript + fromEnd, Backfill: true}); err == nil || !strings.Contains(err.Error(), "source recent has the start position 'latest'") {
		t.Errorf("a backfill from the end of a topic returned %v", err)
	}
}

func TestAcceptedStaleResultsAreReported(t *testing.T) {
	t.Parallel()
	_, _, apply := runAccounts(t, accountsScript)
	r, err := apply(&weirv1.ApplyPipelineRequest{File: strings.Replace(accountsScript, "> 10", "> 100", 1), AllowDroppedState: true})
	if err != nil || len(r.GetWarnings()) != 1 || !strings.Contains(r.GetWarnings()[0].GetMessage(), "sink large has a changed query") {
		t.Errorf("apply returned the warnings %v and error %v", r.GetWarnings(), err)
	}
}

func TestViewRowsExpireWhileThePipelineIsIdle(t *testing.T) {
	t.Parallel()
	ctx, url, _ := runAccounts(t, "SET 'table.exec.state.ttl' = '2 s';"+accountsScript+"CREATE MATERIALIZED VIEW recent AS SELECT id FROM accounts;")
	until(ctx, t, url, "SELECT COUNT(*) FROM recent", []string{"[0]"})
}
