// Package shadow compares a new version of a pipeline with the deployed version.
//
// A run takes a savepoint (the fork), waits while production reads more input, and then notes how far production has
// read. It restores each version from the fork and replays that input to it, on a worker. The jobs have no
// sinks, take no checkpoints and make no external calls, so the fork is all that a run stores. With a backfill, the new version
// is recomputed from history instead, and all stored rows are compared. A preview does only that, for several pipelines. See ADR 102.
package shadow

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of shadow runs.
const (
	// MaxDuration limits how long a run waits for input.
	MaxDuration = time.Hour
	// MaxCompareTime limits the time that all replays of a run take.
	MaxCompareTime = 30 * time.Minute
	// MaxReports and MaxReportsTotal limit the runs that are retained per pipeline and in total.
	MaxReports      = 10
	MaxReportsTotal = 100

	sweepEvery = time.Second
)

// Options configures the service.
type Options struct {
	Pipelines  *deploy.Service
	Savepoints *savepoints.Service
	// Dispatch calls Worker.Execute on a worker. Only a preview sends parts.
	Dispatch func(context.Context, *Job, workerjob.Send) (*Result, error)
	// TakeAnswers calls answerlog.Log.Take on a worker.
	TakeAnswers func(ctx context.Context, worker uint64, pipelineUID string) (answerlog.Batch, error)
	// Memory is the account of the process, and MemoryLimit is the limit of each run.
	Memory      *memory.Account
	MemoryLimit int64
	// Redact removes secrets from an error message.
	Redact func(string) string
	// Wait waits for input. The default is backoff.Sleep.
	Wait func(context.Context, time.Duration) bool
}

// Service starts shadow runs and retains their reports in memory.
type Service struct {
	options Options

	mu        sync.Mutex          // guards runs and their reports
	runs      []*run              // oldest first
	admission workerjob.Admission // contains the active runs, which change under mu, and the previews by their IDs
}

// New returns the service.
func New(o Options) *Service {
	if o.Wait == nil {
		o.Wait = backoff.Sleep
	}
	return &Service{options: o}
}

// Start forks the state of a pipeline and starts a run in the background.
func (s *Service) Start(ctx context.Context, request *weirv1.StartShadowRunRequest) (*weirv1.StartShadowRunResponse, error) {
	request.Namespace = topics.Namespace(request.GetNamespace())
	p, err := s.options.Pipelines.Find("shadow", request.GetNamespace(), request.GetPipeline())
	if err != nil {
		return nil, err
	}
	r := &run{service: s, request: request, pipeline: p, done: make(chan struct{})}
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	r.report = &weirv1.ShadowRun{
		Id: strings.ToLower(rand.Text()[:8]), State: weirv1.ShadowRun_STATE_WAITING, Started: timestamppb.Now(), DurationMs: request.GetDurationMs(),
	}
	r.id = r.report.GetId()
	if err := s.admit(r); err != nil {
		return nil, err
	}
	if err := panics.Catch(func() error { return r.prepare(ctx) }); err != nil {
		r.release()
		r.finish(s.reportOf(r))
		s.forget(func(other *run) bool { return other == r })
		return nil, fmt.Errorf("cannot start a shadow run of pipeline %s: %w", p.Name, err)
	}
	go r.complete()
	return &weirv1.StartShadowRunResponse{Run: s.reportOf(r)}, nil
}

// admit adds a run unless that exceeds a limit, and discards the oldest reports.
func (s *Service) admit(r *run) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch err := s.admission.Admit(r.pipeline); {
	case errors.Is(err, workerjob.ErrPipelineBusy):
		active := slices.IndexFunc(s.runs, func(other *run) bool { return other.pipeline.UID == r.pipeline.UID && other.active() })
		return problem.Hint(problem.Refuse(catalog.ErrConflict, "pipeline %s already has an active shadow run (%s)", r.pipeline.Name, s.runs[active].id),
			"wait until it ends, or run weir pipeline shadow %s --cancel", r.pipeline.Name)
	case err != nil:
		return errTooManyRuns()
	}
	reports := 0
	for _, other := range s.runs {
		if other.pipeline.UID == r.pipeline.UID {
			reports++
		}
	}
	if reports >= MaxReports || len(s.runs) >= MaxReportsTotal {
		oldest := slices.IndexFunc(s.runs, func(other *run) bool {
			return !other.active() && (reports < MaxReports || other.pipeline.UID == r.pipeline.UID)
		})
		s.runs = slices.Delete(s.runs, oldest, oldest+1)
	}
	s.runs = append(s.runs, r)
	return nil
}

func (s *Service) forget(match func(*run) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.runs = slices.DeleteFunc(s.runs, match)
}

func (s *Service) all() []*run {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.runs)
}

func (s *Service) reportOf(r *run) *weirv1.ShadowRun {
	s.mu.Lock()
	defer s.mu.Unlock()
	return proto.CloneOf(r.report)
}

// runsOf returns the runs of a pipeline, oldest first.
func (s *Service) runsOf(namespace, name string) ([]*run, error) {
	p, err := s.options.Pipelines.Find("get shadow runs of", namespace, name)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(s.all(), func(r *run) bool { return r.pipeline.UID != p.UID }), nil
}

func (s *Service) find(namespace, pipeline, id string) (*run, error) {
	runs, err := s.runsOf(namespace, pipeline)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(runs, func(r *run) bool { return r.id == id }); i >= 0 {
		return runs[i], nil
	}
	return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "shadow run %q of pipeline %s not found", id, pipeline),
		"runs are lost when the cluster leader restarts or changes; start another one")
}

// Get returns a run with its report.
func (s *Service) Get(_ context.Context, request *weirv1.GetShadowRunRequest) (*weirv1.GetShadowRunResponse, error) {
	r, err := s.find(request.GetNamespace(), request.GetPipeline(), request.GetId())
	if err != nil {
		return nil, err
	}
	return &weirv1.GetShadowRunResponse{Run: s.reportOf(r)}, nil
}

// List returns the runs of a pipeline, newest first.
func (s *Service) List(_ context.Context, request *weirv1.ListShadowRunsRequest) (*weirv1.ListShadowRunsResponse, error) {
	runs, err := s.runsOf(request.GetNamespace(), request.GetPipeline())
	if err != nil {
		return nil, err
	}
	out := &weirv1.ListShadowRunsResponse{}
	for _, r := range slices.Backward(runs) {
		report := s.reportOf(r)
		for _, o := range report.GetOutputs() {
			o.Differences = nil
		}
		out.Runs = append(out.Runs, report)
	}
	return out, nil
}

var errCanceled = errors.New("the run was canceled")

// Cancel stops a run and waits until it has ended.
func (s *Service) Cancel(ctx context.Context, request *weirv1.CancelShadowRunRequest) (*weirv1.CancelShadowRunResponse, error) {
	r, err := s.find(request.GetNamespace(), request.GetPipeline(), request.GetId())
	if err != nil {
		return nil, err
	}
	r.cancel(errCanceled)
	select {
	case <-r.done:
		return &weirv1.CancelShadowRunResponse{}, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Run ends the runs that cannot continue, and deletes the savepoints that a killed controller has left. When ctx is
// canceled, it ends all runs and returns.
func (s *Service) Run(ctx context.Context) {
	for backoff.Sleep(ctx, sweepEvery) {
		view, leads := s.options.Pipelines.Catalog(), s.options.Pipelines.Options.Node.Leads()
		s.forget(func(r *run) bool {
			if _, exists := view.Pipeline(r.pipeline.UID); exists && leads {
				return false
			}
			r.cancel(errors.New("the pipeline was deleted, or another controller became the leader"))
			return !r.active()
		})
		if leads {
			s.deleteSavepoints(ctx, func(id string) bool {
				return !s.admission.Running(id) && !slices.ContainsFunc(s.all(), func(r *run) bool { return r.id == id && r.active() })
			})
		}
	}
	for _, r := range s.all() {
		r.cancel(errors.New("the controller is shutting down"))
		<-r.done
	}
}
