package server

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/service/shadow"
)

// answersPath is where a worker hands over the answers to a pipeline's external calls.
const answersPath = auth.InternalPath + "answers"

func (s *process) newShadowService() *shadow.Service {
	return shadow.New(shadow.Options{
		Pipelines: s.pipelines.Deploy, Savepoints: s.savepoints, Modules: s.modules, Quotas: &s.quotas,
		OpenSource: s.openSource, NewState: s.newState, TakeAnswers: s.takeAnswers,
		Memory: s.memory, MemoryLimit: s.options.QueryBytes, SpillDir: s.spillDir(), Redact: s.hidden.Text, Log: s.log(), Wait: s.options.shadowWait,
	})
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
