package server

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/service/shadow"
	"github.com/weirstream/weir/platform/service/workerjob"
)

// answersPath is where a worker hands over the answers to a pipeline's external calls.
const answersPath = auth.InternalPath + "answers"

// shadowPath is where a worker executes the replays of a shadow run for the leader.
const shadowPath = auth.InternalPath + "shadow"

func (c *controllerRole) newShadowService() *shadow.Service {
	return shadow.New(shadow.Options{
		Pipelines: c.services.pipelines.Deploy, Savepoints: c.services.savepoints, TakeAnswers: c.takeAnswers, Dispatch: c.dispatchShadow,
		Memory: c.memory, MemoryLimit: c.options.QueryBytes, Redact: c.hidden.Text, Wait: c.options.shadowWait,
	})
}

func (e *executor) executeShadow(ctx context.Context, job *shadow.Job, send workerjob.Send) (*shadow.Result, error) {
	e.log().Debug("replaying a shadow run", "run", job.ID)
	w := &shadow.Worker{Runner: e.jobRunner(), Modules: e.modules, Quotas: &e.quotas, Secret: e.findSecret, OpenLookup: e.openLookup}
	return w.Execute(ctx, job, send), nil
}

// dispatchShadow executes a job on a dedicated worker, or in this process if none accepts it.
func (c *controllerRole) dispatchShadow(ctx context.Context, job *shadow.Job, receive workerjob.Send) (*shadow.Result, error) {
	return dispatchJob(ctx, c.peers, shadowPath, job, receive, c.exec.executeShadow)
}

// takeAnswers asks a worker, which may be this process.
func (c *controllerRole) takeAnswers(ctx context.Context, worker uint64, pipelineUID string) (taken answerlog.Batch, err error) {
	if c.worker.hasEpoch(worker) {
		return c.exec.answers.Take(pipelineUID), nil
	}
	err = c.peers.askWorker(ctx, worker, http.MethodPost, answersPath+"?pipeline="+url.QueryEscape(pipelineUID), nil, &taken)
	return taken, err
}

func (wk *workerRole) serveAnswers(w http.ResponseWriter, r *http.Request) {
	_ = json.NewEncoder(w).Encode(wk.exec.answers.Take(r.URL.Query().Get("pipeline"))) // the caller is gone if it fails
}
