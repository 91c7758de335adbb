package provision

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// failingWorkers is a launcher and a cluster whose workers exit immediately.
type failingWorkers struct {
	weirv1connect.WorkerServiceClient
	started, stopped []string
}

func (*failingWorkers) List(context.Context) ([]string, error) { return nil, nil }

func (f *failingWorkers) Start(_ context.Context, id string) error {
	f.started = append(f.started, id)
	return nil
}

func (f *failingWorkers) Stop(_ context.Context, id string) error {
	f.stopped = append(f.stopped, id)
	return nil
}

func (*failingWorkers) ListWorkers(context.Context, *connect.Request[weirv1.ListWorkersRequest]) (*connect.Response[weirv1.ListWorkersResponse], error) {
	return connect.NewResponse(&weirv1.ListWorkersResponse{}), nil
}

func TestAWorkerThatExitsImmediatelyIsStoppedAndReplacedAfterADelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		workers, log := &failingWorkers{}, slog.New(slog.DiscardHandler)
		s := &Scaler{Provider: &Pool{Launcher: workers, Workers: workers, Timeout: time.Hour, Log: log}, Min: 1, Max: 1, Slots: 1, Log: log}
		for range 5 * startGrace / 2 / time.Second {
			if err := s.Scale(t.Context(), nil, time.Now()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if len(workers.started) != 3 || !slices.Equal(workers.stopped, workers.started[:2]) {
			t.Errorf("started %v and stopped %v, want three workers and the first two", workers.started, workers.stopped)
		}
	})
}
