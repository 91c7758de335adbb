package server

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// numbersTable defines the table t, whose column n counts from 1 to rows.
func numbersTable(rows, perSecond int) string {
	return fmt.Sprintf(`CREATE TABLE t (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '%d',
		'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '%d');`, perSecond, rows)
}

// pause separates the polls of a wait. It grows, because polling would otherwise be most of a long wait's CPU time.
func pause(start time.Time) {
	time.Sleep(min(max(time.Since(start)/4, 10*time.Millisecond), 100*time.Millisecond))
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for start := time.Now(); !done(); pause(start) {
		if time.Since(start) > 3*time.Minute {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func runningQueries(s *process) int { return len(s.memory.Namespace("default").Usage().Children) }

func TestAQueryRunsOnAWorkerWithinItsLimits(t *testing.T) {
	t.Parallel()
	controller := launchForTest(t, Options{Roles: []Role{RoleController, RoleGateway}})
	worker := launchForTest(t, Options{Roles: []Role{RoleWorker}, Join: []string{controller.URL()}, WorkerID: "w1", QueryBytes: 8 << 20})

	rows, _ := asked(t.Context(), t, controller.URL(), numbersTable(100, 0)+"SELECT SUM(n) FROM t")
	if !slices.Equal(rows, []string{"[5050]"}) || worker.memory.Usage().Peak == 0 || controller.memory.Usage().Peak != 0 {
		t.Errorf("got %v with %+v on the worker and %+v on the controller", rows, worker.memory.Usage(), controller.memory.Usage())
	}

	_, stderr, _ := weir(t, controller.URL(), "sql", "-e", numbersTable(1, 0)+"SELECT REPEAT('x', 9000000 + CAST(n AS INT)) FROM t")
	if !strings.Contains(stderr, "its limit is 8MiB") {
		t.Errorf("a query above the memory limit: %s", stderr)
	}

	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	stream, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, controller.URL()).Run(ctx,
		connect.NewRequest(&weirv1.RunQueryRequest{Sql: numbersTable(1_000_000, 1) + "SELECT SUM(n) FROM t"}))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	eventually(t, "the query runs", func() bool { return runningQueries(worker) == 1 })
	leave()
	eventually(t, "the query stops", func() bool { return runningQueries(worker) == 0 && worker.memory.Used() == 0 })
}

func TestAQueryStopsAtTheTimeLimit(t *testing.T) {
	t.Parallel()
	s := launchForTest(t, Options{QueryTimeout: 200 * time.Millisecond})
	if _, stderr, _ := weir(t, s.URL(), "sql", "-e", numbersTable(1_000_000, 1)+"SELECT SUM(n) FROM t"); !strings.Contains(stderr, "time limit of 200ms") {
		t.Errorf("got %s", stderr)
	}
}
