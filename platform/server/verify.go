package server

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/verify"
)

// verifyPath is where a worker executes verification jobs for the leader.
const verifyPath = auth.InternalPath + "verify"

func (c *controllerRole) newVerifyService() *verify.Service {
	return &verify.Service{
		Pipelines: c.services.pipelines.Deploy, Savepoints: c.services.savepoints, Checkpoints: c.services.scheduler, Completeness: c.services.pipelines.Completeness,
		Dispatch: c.dispatchVerification,
	}
}

func (e *executor) verifyWorker() *verify.Worker {
	return &verify.Worker{Runner: e.jobRunner(), OpenSink: e.openSink, NewOperator: e.newIsolatedOperator}
}

// dispatchVerification executes a job on a worker, which is this process if no dedicated worker accepts the job.
func (c *controllerRole) dispatchVerification(ctx context.Context, job *verify.Job, release func()) ([]*verify.Outcome, error) {
	outcomes, err := dispatchJob(ctx, c.peers, verifyPath, job, release, func(ctx context.Context, job *verify.Job, release func()) ([]*verify.Outcome, error) {
		if !c.options.has(RoleWorker) {
			return nil, errors.New("no worker of the leader's version is available")
		}
		return c.exec.verifyWorker().Execute(ctx, job, release)
	})
	if err == nil && len(outcomes) != len(job.Targets) {
		return nil, errors.New("the worker's response is incomplete")
	}
	return outcomes, err
}
