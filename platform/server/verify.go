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

func (c *controllerRole) newVerifyService() *verify.Service {
	return &verify.Service{
		Pipelines: c.services.pipelines.Deploy, Savepoints: c.services.savepoints, Checkpoints: c.services.scheduler, Completeness: c.services.pipelines.Completeness,
		Dispatch: c.dispatchVerification, Log: c.log(),
	}
}

func (e *executor) verifyWorker() *verify.Worker {
	return &verify.Worker{
		Blobs: e.objects.blobs, OpenSource: e.openSource, OpenSink: e.openSink, NewState: e.newState, NewOperator: e.newIsolatedOperator,
		Memory: e.memory, MemoryLimit: e.options.QueryBytes, SpillDir: e.spillDir(), Redact: e.hidden.Text,
	}
}

func (wk *workerRole) serveVerification(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := wk.untilClosing(r.Context())
	defer cancel(nil)
	workerjob.Serve(w, r.WithContext(ctx), wk.exec.verifyWorker().Execute)
}

// dispatchVerification executes a job on a worker, which is this process if no dedicated worker accepts the job.
func (c *controllerRole) dispatchVerification(ctx context.Context, job *verify.Job, release func()) (outcomes []*verify.Outcome, err error) {
	ctx, cancel := c.untilClosing(ctx)
	defer cancel(nil)
	err = c.peers.onAnyWorker(ctx, func(ctx context.Context, client *http.Client, address string) (err error) {
		outcomes, err = workerjob.Post[[]*verify.Outcome](ctx, client, address+verifyPath, c.raft.exchangeKey(), job, release)
		if err == nil && len(outcomes) != len(job.Targets) {
			err = errors.New("the worker's response is incomplete")
		}
		return err
	})
	switch {
	case !errors.Is(err, query.ErrNotStarted):
		return outcomes, err
	case !c.options.has(RoleWorker):
		return nil, errors.New("no worker of the leader's version is available")
	}
	return c.exec.verifyWorker().Execute(ctx, job, release)
}
