package cli

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// slowTakeover runs revision 1 for two status requests after an update, and then reports outcome.
type slowTakeover struct {
	weirv1connect.UnimplementedPipelineServiceHandler
	outcome *weirv1.Pipeline
	polls   atomic.Int32
}

func (*slowTakeover) pending() *weirv1.Pipeline {
	return &weirv1.Pipeline{Name: "p", Revision: 2, RunningRevision: 1, State: "running", Desired: "running"}
}

func (s *slowTakeover) ApplyPipeline(context.Context, *connect.Request[weirv1.ApplyPipelineRequest]) (*connect.Response[weirv1.ApplyPipelineResponse], error) {
	return connect.NewResponse(&weirv1.ApplyPipelineResponse{Pipeline: s.pending()}), nil
}

func (s *slowTakeover) RollbackPipeline(context.Context, *connect.Request[weirv1.RollbackPipelineRequest]) (*connect.Response[weirv1.RollbackPipelineResponse], error) {
	return connect.NewResponse(&weirv1.RollbackPipelineResponse{Pipeline: s.pending()}), nil
}

func (s *slowTakeover) GetPipeline(context.Context, *connect.Request[weirv1.GetPipelineRequest]) (*connect.Response[weirv1.GetPipelineResponse], error) {
	p := s.pending()
	if s.polls.Add(1) > 2 {
		p = s.outcome
	}
	return connect.NewResponse(&weirv1.GetPipelineResponse{Status: &weirv1.PipelineStatus{Pipeline: p}}), nil
}

func TestAnUpdateReturnsOnlyAfterTheOldRevisionHasStopped(t *testing.T) {
	running := &weirv1.Pipeline{Revision: 2, RunningRevision: 2, State: "running"}
	for _, c := range []struct {
		command string
		outcome *weirv1.Pipeline
		polls   int32
		warning string
	}{
		{"apply -", running, 3, ""},
		{"rollback p", running, 3, ""},
		{"apply - --no-wait", running, 0, ""},
		{"apply -", &weirv1.Pipeline{Revision: 2, RunningRevision: 1, State: "stopped"}, 3, ""},
		{"apply -", &weirv1.Pipeline{Revision: 3, RunningRevision: 3, State: "running"}, 3, "revision 2 was superseded by revision 3"},
	} {
		service, mux := &slowTakeover{outcome: c.outcome}, http.NewServeMux()
		mux.Handle(weirv1connect.NewPipelineServiceHandler(service))
		server := httptest.NewServer(mux)
		_, errs, exit := run(t, server.URL, "pipeline: p\n", Local{}, strings.Fields("pipeline "+c.command)...)
		server.Close()
		if exit != ExitOK || service.polls.Load() != c.polls || !strings.Contains(errs, c.warning) || strings.Contains(errs, "warning:") != (c.warning != "") {
			t.Errorf("%s: exit %d after %d status requests, want %d: %s", c.command, exit, service.polls.Load(), c.polls, errs)
		}
	}
}
