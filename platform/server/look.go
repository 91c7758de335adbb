package server

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/service/statereader"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// lookPath is where a worker tells the leader what a task holds.
const lookPath = auth.InternalPath + "look"

// Limits of what the two say to each other.
const (
	maxQuestionBytes = 16 << 20 // it can contain replayed dead letters
	maxLookBytes     = 8 << 20  // as JSON: the bytes are in base 64, and one value may be alone over runtime.MaxLookBytes
)

// look asks the worker that has a task, which may be this process.
func (c *controllerRole) look(ctx context.Context, q statereader.Question) (runtime.Look, error) {
	if c.worker.hasEpoch(q.Worker) {
		return c.worker.look(ctx, q)
	}
	var seen runtime.Look
	body, err := json.Marshal(q)
	if err != nil {
		return seen, err
	}
	err = c.peers.askWorker(ctx, q.Worker, http.MethodPost, lookPath, bytes.NewReader(body), &seen)
	return seen, err
}

// connectReplays lets the dead-letter service reach the tasks of pipelines.
func (c *controllerRole) connectReplays() {
	letters := c.services.pipelines.DeadLetters
	letters.Ask = func(ctx context.Context, p *catalog.Pipeline, task int, q runtime.Question) (runtime.Look, error) {
		return c.look(ctx, statereader.Question{Worker: p.Job.Slots.Worker(task), UID: p.UID, Attempt: p.Job.Attempt, Task: task, Question: q})
	}
	letters.Wake = func(p *catalog.Pipeline) {
		c.services.scheduler.Tell(scheduler.Called{UID: p.UID, Attempt: p.Job.Attempt, News: true})
	}
}

// answerLook answers the leader.
func (wk *workerRole) answerLook(w http.ResponseWriter, r *http.Request) {
	var q statereader.Question
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxQuestionBytes)).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	seen, err := wk.look(r.Context(), q)
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_ = json.NewEncoder(w).Encode(seen) // the caller is gone if it fails
}
