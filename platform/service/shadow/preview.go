package shadow

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Preview compares the stored rows of pipelines with their rows after a change set, and returns a report for each. A pipeline
// must follow the producers of its input views. The preview ends when ctx is canceled.
func (s *Service) Preview(ctx context.Context, namespace string, steps []deploy.PreviewStep) ([]*weirv1.ShadowRun, error) {
	id := strings.ToLower(rand.Text()[:8])
	if err := s.admission.Admit(&catalog.Pipeline{Namespace: namespace, UID: id}); err != nil {
		return nil, errTooManyRuns()
	}
	defer func() {
		s.admission.Leave(id)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		s.deleteSavepoints(ctx, func(run string) bool { return run == id })
	}()
	ctx, cancel := context.WithTimeoutCause(ctx, MaxCompareTime, problem.Refuse(catalog.ErrLimit, "the preview exceeded the time limit of %s", MaxCompareTime))
	defer cancel()
	job, err := s.planPreview(ctx, id, namespace, steps)
	if err != nil {
		return nil, err
	}
	done, err := s.options.Dispatch(ctx, job, receiveRows(steps))
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return nil, err
	}
	if len(done.Steps) != len(steps) {
		return nil, errors.New(cmp.Or(done.Report.GetSummary(), "the worker has not returned a report for each pipeline"))
	}
	return done.Steps, nil
}

// planPreview takes a savepoint of each pipeline that a preview compares with or reads from. A step that cannot be executed receives
// its report immediately.
func (s *Service) planPreview(ctx context.Context, id, namespace string, steps []deploy.PreviewStep) (*Job, error) {
	service := s.options.Pipelines
	views, err := service.Views(ctx, namespace)
	if err != nil {
		return nil, err
	}
	job := &Job{ID: id, Fork: &catalog.Savepoint{Namespace: namespace}, Views: map[string]*catalog.Savepoint{}}
	if n, ok := service.Catalog().Namespace(namespace); ok {
		job.Limits = memory.Limits(n.Limits.Memory)
	}
	f := &forking{service: s, job: job, views: views, forks: map[string]*catalog.Savepoint{}, failures: map[string]error{}}
	for _, step := range steps {
		next := &Job{ID: id, Fork: &catalog.Savepoint{Namespace: namespace, Pipeline: step.Name, Created: service.Now()}, Plan: step.Plan, Empty: step.Empty, Topics: step.Topics, Final: true, AllRows: step.Rows != nil}
		next.UID = cluster.QueryUID + id + "." + namespace // subjects the connectors of a new pipeline to the allowlists of the namespace
		err := checkRecomputable(step.Plan.Graph, true)
		if err == nil {
			err = f.prepare(ctx, next, step.Pipeline)
		}
		if err != nil {
			next.Report = reportOfStep(err, s.options.Redact)
		}
		job.Steps = append(job.Steps, next)
	}
	return job, context.Cause(ctx)
}

// forking takes the savepoints of a preview.
type forking struct {
	service *Service
	job     *Job
	views   []pipelines.View
	// forks and failures contain the result of the one attempt for each pipeline, by UID.
	forks    map[string]*catalog.Savepoint
	failures map[string]error
}

// prepare forks the pipeline of a step, which is nil if it is new, and the producers of the views that the step reads or replaces.
func (f *forking) prepare(ctx context.Context, step *Job, p *catalog.Pipeline) error {
	reads, err := pipelines.ViewReadsOf(step.Plan.Graph)
	if err != nil {
		return err
	}
	if p != nil {
		uses, err := f.service.options.Pipelines.UsesOf(ctx, p)
		if err != nil {
			return err
		}
		fork, err := f.fork(ctx, p)
		if err != nil {
			return err
		}
		reads, step.UID, step.Born, step.Fork = slices.Concat(reads, uses.ViewReads), p.UID, p.Created, fork
	}
	used := map[string]bool{}
	for i := range reads {
		used[reads[i].View] = true
	}
	for _, o := range outputsOf(step.Plan.Graph) {
		used[o.view] = true
	}
	for i := 0; i < len(f.views) && err == nil; i++ {
		if v := &f.views[i]; used[v.Name] {
			f.job.Views[v.Name], err = f.fork(ctx, v.Pipeline)
		}
	}
	return err
}

func (f *forking) fork(ctx context.Context, p *catalog.Pipeline) (*catalog.Savepoint, error) {
	if o := &f.service.options; f.forks[p.UID] == nil && f.failures[p.UID] == nil {
		created, err := o.Savepoints.CreateForShadowRun(ctx, p, f.job.ID)
		fork, ok := o.Pipelines.Catalog().Savepoint(created.GetSavepoint().GetId())
		if err == nil && !ok {
			err = problem.Refuse(catalog.ErrConflict, "the savepoint of pipeline %s was deleted concurrently", p.Name)
		}
		f.forks[p.UID], f.failures[p.UID] = fork, err
	}
	return f.forks[p.UID], f.failures[p.UID]
}

func errTooManyRuns() error {
	return problem.Hint(problem.Refuse(catalog.ErrLimit, "too many shadow runs and previews are active (the limits are %d per namespace and %d in total)", workerjob.MaxRunning, workerjob.MaxRunningTotal),
		"retry after one of them has finished")
}
