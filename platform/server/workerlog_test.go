package server

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

func TestARemoteWorkerReportsItsResourceUsageAndLog(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	controller, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Roles: []Role{RoleController, RoleGateway}})
	if err != nil {
		t.Fatal(err)
	}
	defer controller.Close()
	worker, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Roles: []Role{RoleWorker}, Join: []string{controller.URL()}, WorkerID: "w1", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Close()
	worker.log().Error("the roof leaks", "pipeline", "default/a")
	client := weirv1connect.NewWorkerServiceClient(http.DefaultClient, controller.URL())
	for {
		r, err := client.ListWorkers(ctx, connect.NewRequest(&weirv1.ListWorkersRequest{}))
		if err != nil {
			t.Fatal(err)
		}
		if w := r.Msg.GetWorkers(); len(w) == 1 && w[0].GetMemoryBytes() > 1<<20 && w[0].GetCpus() > 0 {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	r, err := client.ReadWorkerLog(ctx, connect.NewRequest(&weirv1.ReadWorkerLogRequest{Id: "w1"}))
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, l := range r.Msg.GetLines() {
		found = found || l.GetLevel() == "error" && strings.HasPrefix(l.GetText(), "the roof leaks pipeline=default/a")
	}
	if !found {
		t.Errorf("%v", r.Msg.GetLines())
	}
	if _, err = client.ReadWorkerLog(ctx, connect.NewRequest(&weirv1.ReadWorkerLogRequest{Id: "w2"})); connect.CodeOf(err) != connect.CodeNotFound {
		t.Errorf("of a worker that is not there: %v", err)
	}
}
