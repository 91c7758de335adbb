package shadow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// cleanupTimeout bounds the deletion of a run's savepoints. Service.Run deletes those that remain.
const cleanupTimeout = 5 * time.Second

// run is one shadow run.
type run struct {
	service  *Service
	id       string
	request  *weirv1.StartShadowRunRequest
	pipeline *catalog.Pipeline
	report   *weirv1.ShadowRun // guarded by the service
	ctx      context.Context
	cancel   context.CancelCauseFunc
	done     chan struct{}

	limits    memory.Limits   // of the namespace
	memory    *memory.Account // of the answers
	answers   *answers
	fork, end *cut
	plan      *deploy.ShadowPlan
}

func (r *run) active() bool {
	select {
	case <-r.done:
		return false
	default:
		return true
	}
}

func (r *run) update(edit func(*weirv1.ShadowRun)) {
	r.service.mu.Lock()
	defer r.service.mu.Unlock()
	edit(r.report)
}

// prepare validates the request, forks the state and plans the new version.
func (r *run) prepare(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	o, request := &r.service.options, r.request
	if ms := request.GetDurationMs(); ms < 0 || ms > MaxDuration.Milliseconds() {
		return problem.Refuse(catalog.ErrInvalid, "the duration must be between 0 and %s", MaxDuration)
	}
	if request.GetFromSavepoint() == "" && pipelines.AtRest(r.pipeline) {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the pipeline is %s, so it reads no input", r.pipeline.Shown()), "resume the pipeline or wait until it is running; to replay earlier input instead, use --from-savepoint")
	}
	production, err := o.Pipelines.StoredGraph(ctx, r.pipeline.Current.Graph)
	if err != nil {
		return err
	}
	draft, err := o.Pipelines.PlanShadow(ctx, request, "")
	if err != nil {
		return err
	}
	if err := cmp.Or(checkGraph(production, production), checkGraph(draft.Graph, production), checkColumns(request, production, draft.Graph)); err != nil {
		return err
	}
	namespace := o.Memory.Namespace(r.pipeline.Namespace)
	if n, ok := o.Pipelines.Catalog().Namespace(r.pipeline.Namespace); ok {
		r.limits = memory.Limits(n.Limits.Memory)
		namespace.SetLimits(r.limits)
	}
	r.memory = namespace.Child(memory.Query, "shadow run "+r.id, o.MemoryLimit)
	r.memory.OnAbort(r.cancel)
	r.answers = newAnswers(r)
	if externalCaller(production) != nil || len(recordedSources(production)) > 0 {
		if err := r.answers.record(ctx); err != nil {
			return err
		}
	}
	if id := request.GetFromSavepoint(); id != "" {
		r.fork, err = r.readCut(ctx, id)
	} else {
		r.fork, err = r.takeCut(ctx)
	}
	if err != nil {
		return err
	}
	if r.plan, err = o.Pipelines.PlanShadow(ctx, request, r.fork.ID); err != nil {
		return err
	}
	if caller := externalCaller(r.plan.Graph); caller != nil && r.plan.Backfill {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the new version requires a backfill, but a shadow run cannot perform one: the responses to the external calls of operator %s were not recorded", caller.Title()),
			"use --allow-dropped-state, without --backfill, to start with empty state")
	}
	r.update(func(report *weirv1.ShadowRun) { report.Revision, report.Notes = r.fork.Revision, r.plan.Notes })
	return cmp.Or(checkGraph(r.fork.graph, production), checkGraph(r.plan.Graph, r.fork.graph), r.checkRecorded())
}

// complete does the rest of the run, releases its resources, and then publishes the result.
func (r *run) complete() {
	result := r.service.reportOf(r)
	err := panics.Catch(func() error { return r.compare(result) })
	if cause := context.Cause(r.ctx); cause != nil && err != nil {
		err = cause
	}
	reportError(result, err, r.service.options.Redact)
	r.release()
	r.finish(result)
}

// finish publishes the last report, and admits the next run of the pipeline.
func (r *run) finish(result *weirv1.ShadowRun) {
	r.update(func(*weirv1.ShadowRun) {
		r.report = result
		r.service.admission.Leave(r.pipeline.UID)
		close(r.done)
	})
}

// reportError ends a report with an error, unless that is nil.
func reportError(report *weirv1.ShadowRun, err error, redact func(string) string) {
	switch {
	case errors.Is(err, errCanceled):
		report.State, report.Summary = weirv1.ShadowRun_STATE_CANCELED, err.Error()
	case errors.As(err, new(*memory.LimitError)):
		err = fmt.Errorf("%w; use a shorter duration, or raise the limit", err)
		fallthrough
	case err != nil:
		report.State, report.Summary = weirv1.ShadowRun_STATE_FAILED, redact(err.Error())
	}
}

func (r *run) release() {
	r.cancel(nil)
	if r.answers != nil {
		r.answers.polling.Wait()
	}
	r.memory.Close()
	r.request, r.answers, r.fork, r.end, r.plan = nil, nil, nil, nil, nil
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	r.service.deleteSavepoints(ctx, func(id string) bool { return id == r.id })
}

// compare waits for input, replays it to both versions, and fills in the result.
func (r *run) compare(result *weirv1.ShadowRun) (err error) {
	if !r.service.options.Wait(r.ctx, time.Duration(r.request.GetDurationMs())*time.Millisecond) {
		return r.ctx.Err()
	}
	r.update(func(report *weirv1.ShadowRun) { report.State = weirv1.ShadowRun_STATE_COMPARING })
	timeout := time.AfterFunc(MaxCompareTime, func() {
		r.cancel(fmt.Errorf("the comparison exceeded the time limit of %s; use a shorter duration", MaxCompareTime))
	})
	defer timeout.Stop()
	if r.end, err = r.takeCut(r.ctx); err != nil {
		return err
	}
	if r.answers.stop != nil {
		_ = r.answers.poll(r.ctx) // the replay reports what is missing
	}
	job := &Job{ID: r.id, Born: r.pipeline.Created, UID: r.pipeline.UID, Limits: r.limits, Request: r.request, Fork: r.fork.Savepoint, End: r.end.Savepoint, Plan: r.plan, Report: result}
	for {
		job.Answers, job.Final = r.answers.all()
		done, err := r.service.options.Dispatch(r.ctx, job, nil)
		if err = cmp.Or(err, r.ctx.Err()); err != nil {
			return err
		}
		if done.Report != nil {
			proto.Reset(result)
			proto.Merge(result, done.Report)
			result.Notes = append(result.Notes, r.answers.freeze()...)
			return nil
		}
		for _, call := range done.Awaited {
			r.answers.await(r.ctx, call)
		}
	}
}
