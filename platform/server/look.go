package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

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
func (s *process) look(ctx context.Context, q statereader.Question) (runtime.Look, error) {
	if s.session != nil && s.session.Epoch() == q.Worker {
		return s.agent.Worker().Look(ctx, q.UID, q.Attempt, q.Task, q.Question)
	}
	var seen runtime.Look
	body, err := json.Marshal(q)
	if err != nil {
		return seen, err
	}
	err = s.askWorker(ctx, q.Worker, http.MethodPost, lookPath, bytes.NewReader(body), &seen)
	return seen, err
}

// connectReplays lets the dead-letter service reach the tasks of pipelines.
func (s *process) connectReplays() {
	letters := s.pipelines.DeadLetters
	letters.Ask = func(ctx context.Context, p *catalog.Pipeline, task int, q runtime.Question) (runtime.Look, error) {
		return s.look(ctx, statereader.Question{Worker: p.Job.Slots.Worker(task), UID: p.UID, Attempt: p.Job.Attempt, Task: task, Question: q})
	}
	letters.Wake = func(p *catalog.Pipeline) {
		s.controller.Tell(scheduler.Called{UID: p.UID, Attempt: p.Job.Attempt, News: true})
	}
}

// askWorker asks another process, which answers in JSON.
func (s *process) askWorker(ctx context.Context, epoch uint64, method, path string, body io.Reader, answer any) error {
	w, ok := s.node.View().Worker(epoch)
	if !ok {
		return fmt.Errorf("the worker (epoch %d) is no longer registered with the cluster", epoch)
	}
	r, err := http.NewRequestWithContext(ctx, method, w.Address+path, body)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", s.exchangeKey())
	client := s.toWorkers()
	defer client.CloseIdleConnections()
	resp, err := client.Do(r)
	if err != nil {
		return fmt.Errorf("cannot query worker %s: %w", w.ID, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxLookBytes))
	switch {
	case err != nil:
	case resp.StatusCode == http.StatusNotFound:
		err = fmt.Errorf("version %s does not support this request; upgrade the worker", w.Version)
	case resp.StatusCode != http.StatusOK:
		err = errors.New(strings.TrimSpace(string(text)))
	default:
		err = json.Unmarshal(text, answer)
	}
	if err != nil {
		return fmt.Errorf("cannot query worker %s: %w", w.ID, err)
	}
	return nil
}

// toWorkers makes a client of other processes' ports; its connections are the caller's to close.
func (s *process) toWorkers() *http.Client {
	if s.trust == nil {
		return &http.Client{Transport: &http.Transport{}}
	}
	return &http.Client{Transport: s.transport()}
}

// answerLook answers the leader.
func (s *process) answerLook(w http.ResponseWriter, r *http.Request) {
	if !s.ofCluster(w, r) {
		return
	}
	var q statereader.Question
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxQuestionBytes)).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	seen, err := s.agent.Worker().Look(r.Context(), q.UID, q.Attempt, q.Task, q.Question)
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_ = json.NewEncoder(w).Encode(seen) // the caller is gone if it fails
}
