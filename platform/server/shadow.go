package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/shadow"
	"github.com/weirstream/weir/platform/service/workerjob"
)

// answersPath is where a worker hands over the answers to a pipeline's external calls.
const answersPath = auth.InternalPath + "answers"

// shadowPath is where a worker executes the replays of a shadow run for the leader.
const shadowPath = auth.InternalPath + "shadow"

func (s *process) newShadowService() *shadow.Service {
	return shadow.New(shadow.Options{
		Pipelines: s.pipelines.Deploy, Savepoints: s.savepoints, TakeAnswers: s.takeAnswers, Dispatch: s.dispatchShadow,
		Memory: s.memory, MemoryLimit: s.options.QueryBytes, Redact: s.hidden.Text, Log: s.log(), Wait: s.options.shadowWait,
	})
}

func (s *process) executeShadow(ctx context.Context, job *shadow.Job, _ func()) (*shadow.Result, error) {
	ctx, cancel := s.untilClosing(ctx)
	defer cancel(nil)
	s.log().Debug("replaying a shadow run", "run", job.ID)
	w := &shadow.Worker{
		Blobs: s.blobs, Modules: s.modules, Quotas: &s.quotas, OpenSource: s.openSource, NewState: s.newState,
		Memory: s.memory, MemoryLimit: s.options.QueryBytes, SpillDir: s.spillDir(), Secret: s.findSecret, Redact: s.hidden.Text,
	}
	return w.Execute(ctx, job), nil
}

func (s *process) serveShadow(w http.ResponseWriter, r *http.Request) {
	if s.ofCluster(w, r) {
		workerjob.Serve(w, r, s.executeShadow)
	}
}

// dispatchShadow executes a job on a dedicated worker, or in this process if none accepts it.
func (s *process) dispatchShadow(ctx context.Context, job *shadow.Job) (result *shadow.Result, err error) {
	err = s.onAnyWorker(ctx, func(ctx context.Context, client *http.Client, address string) (err error) {
		result, err = workerjob.Post[*shadow.Result](ctx, client, address+shadowPath, s.exchangeKey(), job, func() {})
		return err
	})
	if errors.Is(err, query.ErrNotStarted) {
		return s.executeShadow(ctx, job, nil)
	}
	return result, err
}

// takeAnswers asks a worker, which may be this process.
func (s *process) takeAnswers(ctx context.Context, worker uint64, pipelineUID string) (taken answerlog.Batch, err error) {
	if s.session != nil && s.session.Epoch() == worker {
		return s.answers.Take(pipelineUID), nil
	}
	err = s.askWorker(ctx, worker, http.MethodPost, answersPath+"?pipeline="+url.QueryEscape(pipelineUID), nil, &taken)
	return taken, err
}

func (s *process) serveAnswers(w http.ResponseWriter, r *http.Request) {
	if s.ofCluster(w, r) {
		_ = json.NewEncoder(w).Encode(s.answers.Take(r.URL.Query().Get("pipeline"))) // the caller is gone if it fails
	}
}
