package server

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/verify"
	"github.com/weirstream/weir/platform/service/workerjob"
)

// verifyPath is where a worker executes verification jobs for the leader.
const verifyPath = auth.InternalPath + "verify"

func (c *controllerRole) newVerifyService() *verify.Service {
	return &verify.Service{
		Pipelines: c.services.pipelines.Deploy, Savepoints: c.services.savepoints, Checkpoints: c.services.scheduler, Completeness: c.services.pipelines.Completeness,
		Dispatch: c.dispatchVerification,
	}
}

// executeVerification sends an empty part when the job releases its pipeline.
func (e *executor) executeVerification(ctx context.Context, job *verify.Job, send workerjob.Send) ([]*verify.Outcome, error) {
	w := &verify.Worker{Runner: e.jobRunner(), OpenSink: e.openSink, NewOperator: e.newIsolatedOperator}
	return w.Execute(ctx, job, func() { _ = send(json.RawMessage("{}")) }) // it fails only if the controller is gone
}

// releasing calls release when the part of executeVerification arrives.
func releasing(release func()) workerjob.Send {
	return func(json.RawMessage) error {
		release()
		return nil
	}
}

// dispatchVerification executes a job on a worker, which is this process if no dedicated worker accepts the job.
func (c *controllerRole) dispatchVerification(ctx context.Context, job *verify.Job, release func()) ([]*verify.Outcome, error) {
	outcomes, err := dispatchJob(ctx, c.peers, verifyPath, job, releasing(release), func(ctx context.Context, job *verify.Job, send workerjob.Send) ([]*verify.Outcome, error) {
		if !c.options.has(RoleWorker) {
			return nil, errors.New("no worker of the leader's version is available")
		}
		return c.exec.executeVerification(ctx, job, send)
	})
	if err == nil && len(outcomes) != len(job.Targets) {
		return nil, errors.New("the worker's response is incomplete")
	}
	return outcomes, err
}
