package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

// A whole batch would take the function more than a minute. The limits are 3 s between commits and 5 s for a stop, but the
// test allows four times as much on a shared machine. Set WEIR_TEST_IDLE_MACHINE to check the exact limits.
func TestASlowFunctionWithABacklogCommitsAndStopsPromptly(t *testing.T) {
	testseed.SkipUnlessFull(t)
	commitLimit, stopLimit := 12*time.Second, 20*time.Second
	if os.Getenv("WEIR_TEST_IDLE_MACHINE") != "" {
		commitLimit, stopLimit = 3*time.Second, 5*time.Second
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root, err := Root()
	must(err)
	module, err := buildModule(t.Context(), root, t.TempDir(), "slowguest")
	must(err)
	w := alone(t, "--role", "controller,gateway")
	for _, name := range []string{"first", "second"} { // one task reads the partition, so one channel is local and one is remote
		must(worker(t, w.setup, name, "", "--slots", "1").Start(t.Context()))
	}
	weir := func(input string, args ...string) string {
		t.Helper()
		out, err := w.setup.Weir(t.Context(), strings.NewReader(input), args...)
		must(err)
		return out
	}
	var backlog strings.Builder
	for id := range 20_000 {
		fmt.Fprintf(&backlog, `{"id":%d,"hash":1}`+"\n", id+1)
	}
	w.topic(t, "jobs", 1)
	w.topic(t, "results", 1)
	weir(backlog.String(), "topic", "publish", "jobs")
	must(w.client.PushModule(t.Context(), "slow", module))
	w.apply(t, `pipeline: slow
module: slow
parallelism: 2
sources: {jobs: {topic: jobs, format: json, columns: "id:int64,hash:int64"}}
operators: {slow: {function: slow, input: jobs}}
sinks: {results: {topic: results, input: slow, format: json}}
`)
	for attempt := range 2 {
		if attempt > 0 {
			must(w.client.Resume(t.Context(), "slow"))
		}
		status := w.state(t, "slow", "running")
		for range 3 {
			began, last := time.Now(), status.GetLastCheckpoint().GetId()
			status, err = w.client.Await(within(t, commitLimit), "slow", "to commit", func(s *weirv1.PipelineStatus) bool {
				return s.GetLastCheckpoint().GetId() > last
			})
			must(err)
			t.Logf("committed after %s", time.Since(began))
		}
		began, ctx := time.Now(), within(t, stopLimit)
		must(w.client.Stop(ctx, "slow"))
		_, err = w.client.AwaitState(ctx, "slow", "stopped")
		must(err)
		t.Logf("stopped after %s", time.Since(began))
	}

	// The second attempt has continued in the middle of a frame.
	const query = `CREATE TABLE r (id BIGINT) WITH ('connector' = 'topic', 'topic' = 'results', 'format' = 'json');
SELECT COUNT(*), COUNT(DISTINCT id), MAX(id) FROM r`
	lines := strings.Fields(weir("", "sql", "-o", "csv", "-e", query))
	var rows, distinct, highest int
	_, err = fmt.Sscanf(lines[len(lines)-1], "%d,%d,%d", &rows, &distinct, &highest)
	must(err)
	if rows == 0 || distinct != rows || highest != rows {
		t.Errorf("got %d results with %d distinct IDs up to %d; want each ID from 1 exactly once", rows, distinct, highest)
	}
}
