package shadow

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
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
	done, err := s.options.Dispatch(ctx, job)
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return nil, err
	}
	if len(done.Steps) != len(steps) {
		return nil, errors.New(cmp.Or(done.Report.GetSummary(), "the worker has not returned a report for each pipeline"))
	}
	return done.Steps, nil
}

// planPreview takes a savepoint of each pipeline that a preview compares with or reads from.
func (s *Service) planPreview(ctx context.Context, id, namespace string, steps []deploy.PreviewStep) (*Job, error) {
	service, forks := s.options.Pipelines, map[string]*catalog.Savepoint{}
	fork := func(p *catalog.Pipeline) (*catalog.Savepoint, error) {
		if forks[p.UID] == nil {
			created, err := s.options.Savepoints.CreateForShadowRun(ctx, p, id)
			if err != nil {
				return nil, err
			}
			if forks[p.UID], _ = service.Catalog().Savepoint(created.GetSavepoint().GetId()); forks[p.UID] == nil {
				return nil, problem.Refuse(catalog.ErrConflict, "the savepoint of pipeline %s was deleted concurrently", p.Name)
			}
		}
		return forks[p.UID], nil
	}
	job := &Job{ID: id, Fork: &catalog.Savepoint{Namespace: namespace}, Views: map[string]*catalog.Savepoint{}}
	if n, ok := service.Catalog().Namespace(namespace); ok {
		job.Limits = memory.Limits(n.Limits.Memory)
	}
	used := map[string]bool{}
	for _, step := range steps {
		next := &Job{ID: id, Fork: &catalog.Savepoint{Namespace: namespace, Pipeline: step.Name, Created: service.Now()}, Plan: step.Plan, Empty: step.Empty, Final: true}
		reads, err := pipelines.ViewReadsOf(step.Plan.Graph)
		if p := step.Pipeline; p != nil && err == nil {
			var uses pipelines.Uses
			if uses, err = service.UsesOf(ctx, p); err == nil {
				reads, next.UID, next.Born = append(reads, uses.ViewReads...), p.UID, p.Created
				next.Fork, err = fork(p)
			}
		}
		if err != nil {
			return nil, err
		}
		for i := range reads {
			used[reads[i].View] = true
		}
		for _, o := range outputsOf(step.Plan.Graph) {
			used[o.view] = true
		}
		job.Steps = append(job.Steps, next)
	}
	views, err := service.Views(ctx, namespace)
	for i := 0; i < len(views) && err == nil; i++ {
		if v := &views[i]; used[v.Name] {
			job.Views[v.Name], err = fork(v.Pipeline)
		}
	}
	return job, err
}

func errTooManyRuns() error {
	return problem.Hint(problem.Refuse(catalog.ErrLimit, "too many shadow runs and previews are active (the limits are %d per namespace and %d in total)", workerjob.MaxRunning, workerjob.MaxRunningTotal),
		"retry after one of them has finished")
}
