package server

import (
	"context"
	"errors"
	"net/http"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/verify"
	"github.com/weirstream/weir/platform/service/workerjob"
)

// verifyPath is where a worker executes verification jobs for the leader.
const verifyPath = auth.InternalPath + "verify"

func (s *process) newVerifyService() *verify.Service {
	return &verify.Service{
		Pipelines: s.pipelines.Deploy, Savepoints: s.savepoints, Checkpoints: s.controller, Completeness: s.pipelines.Completeness,
		Dispatch: s.dispatchVerification, Log: s.log(),
	}
}

func (s *process) verifyWorker() *verify.Worker {
	return &verify.Worker{
		Blobs: s.blobs, OpenSource: s.openSource, OpenSink: s.openSink, NewState: s.newState, NewOperator: s.newIsolatedOperator,
		Memory: s.memory, MemoryLimit: s.options.QueryBytes, SpillDir: s.spillDir(), Redact: s.hidden.Text,
	}
}

func (s *process) serveVerification(w http.ResponseWriter, r *http.Request) {
	if s.ofCluster(w, r) {
		ctx, cancel := s.untilClosing(r.Context())
		defer cancel(nil)
		workerjob.Serve(w, r.WithContext(ctx), s.verifyWorker().Execute)
	}
}

// dispatchVerification executes a job on a worker, which is this process if no dedicated worker accepts the job.
func (s *process) dispatchVerification(ctx context.Context, job *verify.Job, release func()) (outcomes []*verify.Outcome, err error) {
	ctx, cancel := s.untilClosing(ctx)
	defer cancel(nil)
	err = s.onAnyWorker(ctx, func(ctx context.Context, client *http.Client, address string) (err error) {
		outcomes, err = workerjob.Post[[]*verify.Outcome](ctx, client, address+verifyPath, s.exchangeKey(), job, release)
		if err == nil && len(outcomes) != len(job.Targets) {
			err = errors.New("the worker's response is incomplete")
		}
		return err
	})
	switch {
	case !errors.Is(err, query.ErrNotStarted):
		return outcomes, err
	case !s.options.has(RoleWorker):
		return nil, errors.New("no worker of the leader's version is available")
	}
	return s.verifyWorker().Execute(ctx, job, release)
}

// untilClosing returns a context that is canceled when the process starts to shut down.
func (s *process) untilClosing(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-s.closing:
			cancel(errors.New("the server is shutting down"))
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
