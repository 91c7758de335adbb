package server

import (
	"fmt"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestABackfillIntoAMissingColumnLeavesNoStaleRowsSilently(t *testing.T) {
	t.Parallel()
	db, e := postgrestest.Shared(t), startEditing(t, "events")
	options := e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, db.Table(t, "k BIGINT PRIMARY KEY, n BIGINT"))
	table := func(column string) string {
		return fmt.Sprintf("CREATE TABLE d (k BIGINT, %s BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH (%s);", column, options)
	}
	script := func(column string, above int) string {
		return editingSettings + eventsTable + table(column) + fmt.Sprintf("INSERT INTO d SELECT k, COUNT(*) FROM events WHERE k > %d GROUP BY k;", above)
	}
	apply := func(want string, r *weirv1.ApplyPipelineRequest) {
		t.Helper()
		answer, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(r))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(answer.Msg.GetWarnings())
		}
		if (err == nil) != r.GetAllowDroppedState() || !strings.Contains(got, want) {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	e.publish("events", 1, `{"k":1,"v":5}`)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script("n", 0)}, nil)
	e.until(table("n")+"SELECT * FROM d", []string{"[1,1]"})

	apply("cannot write to its destination", &weirv1.ApplyPipelineRequest{File: script("typo", 1), Backfill: true})
	apply("cannot write to its destination", &weirv1.ApplyPipelineRequest{File: script("typo", 1), Backfill: true, AllowDroppedState: true})
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetState() == "failed" })
	apply("not yet received the result", &weirv1.ApplyPipelineRequest{File: script("typo", 2), Backfill: true})
	apply("stale or missing rows", &weirv1.ApplyPipelineRequest{File: script("n", 1), AllowDroppedState: true})
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetState() == "running" })
	apply("could keep stale rows", &weirv1.ApplyPipelineRequest{File: script("n", 1), Backfill: true})
}
