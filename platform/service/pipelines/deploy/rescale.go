package deploy

import (
	"context"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// Rescale creates a revision with another parallelism by planning the pipeline's file again with the running modules. Nothing
// else changes, so all state is kept. The region stops at a barrier, its prepared output is published, and the next attempt
// restores state by key group at the new parallelism.
func (s *Service) Rescale(ctx context.Context, r *weirv1.RescalePipelineRequest) (*weirv1.RescalePipelineResponse, error) {
	old, err := s.Find("rescale", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	if err := refuseBuilt("rescale", old); err != nil {
		return nil, err
	}
	n := int(r.GetParallelism())
	if n < 1 || n > jobgraph.MaxParallelism {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "cannot rescale pipeline %s to a parallelism of %d", old.Name, n), "choose a parallelism between 1 and %d", jobgraph.MaxParallelism)
	}
	if l := old.Current.Load; l != nil {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot rescale pipeline %s: autoscaling is enabled with a range of %d to %d", old.Name, l.Least, l.Most),
			"set a fixed parallelism or a different range in the pipeline file, then run weir pipeline apply FILE")
	}
	d, kept, err := s.decideRescale(ctx, old, n, r.GetOperator())
	if err != nil {
		return nil, fmt.Errorf("rescale pipeline %s: %w", old.Name, err)
	}
	out := &weirv1.RescalePipelineResponse{Kept: kept, Graph: graphLines(d.oldGraph, d.Graph), Warnings: pipelines.Problems(d.warnings)}
	if d.final.digest == old.Current.Graph {
		if r.GetForce() && old.Job.Revision != old.Current.Number { // an earlier request is waiting for its final checkpoint
			s.Options.Interrupt(old.UID)
		}
		out.Unchanged, out.Pipeline = true, s.Describe(s.Catalog(), old)
		return out, nil
	}
	command := &catalog.ApplyPipeline{Revision: d.revision(d.final)}
	if old.Desired == catalog.DesiredRunning {
		if err := scheduler.Room(s.Catalog(), old.UID, command.Revision.Slots()); err != nil {
			return nil, fmt.Errorf("cannot rescale pipeline %s: the pipeline %w", old.Name, err)
		}
	}
	d.plan.sign(ctx, command)
	result, err := s.commitParallelism(ctx, d, command)
	if err != nil {
		return nil, err
	}
	if r.GetForce() {
		s.Options.Interrupt(result.UID)
	}
	if out.Pipeline, err = s.describeCommitted(result.UID, "rescale", old.Name); err != nil {
		return nil, err
	}
	return out, nil
}

// decideRescale plans the current revision at another parallelism. kept describes the parts that do not follow it.
func (s *Service) decideRescale(ctx context.Context, old *catalog.Pipeline, n int, operator string) (_ *decision, kept []string, err error) {
	current, err := s.resolveRevision(ctx, old, &old.Current)
	if err != nil {
		return nil, nil, err
	}
	alone, err := s.place(ctx, current, planOptions{})
	if err != nil {
		return nil, nil, err
	}
	options := planOptions{ownSlots: slotsOf(alone.Graph)}
	if options.scale, kept, err = scaleTo(current.compiled, alone.IDs, current.oldGraph, n, operator); err != nil {
		return nil, nil, err
	}
	c, err := s.planAndCompare(ctx, current, options)
	if err != nil {
		return nil, nil, err
	}
	d, err := s.decideUpdate(ctx, c, backfillChoice{})
	return d, kept, err
}

// Resize changes the parallelism of a pipeline within its autoscaling range.
func (s *Service) Resize(ctx context.Context, old *catalog.Pipeline, to scheduler.Resize) error {
	current, err := s.resolveRevision(ctx, old, &old.Current)
	if err != nil {
		return err
	}
	c, err := s.planAndCompare(ctx, current.with(current.compiled.At(to.Width)), planOptions{})
	if err != nil {
		return err
	}
	d, err := s.decideUpdate(ctx, c, backfillChoice{})
	if err != nil {
		return err
	}
	revision := d.revision(d.final)
	if revision.Load == nil {
		return fmt.Errorf("the pipeline file does not specify a parallelism range: %w", catalog.ErrConflict)
	}
	revision.Load.Since, revision.Load.Cause = s.Now(), to.Why[:min(len(to.Why), catalog.MaxCauseBytes)]
	_, err = s.commitParallelism(ctx, d, &catalog.ApplyPipeline{Revision: revision, ByLoad: true})
	return err
}

// refuseBuilt rejects changes to a backfill that would make it write to its destinations too early.
func refuseBuilt(what string, p *catalog.Pipeline) error {
	if p.Succeeds == nil || p.Succeeds.Graph.IsZero() {
		return nil
	}
	return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s pipeline %s: this is a temporary pipeline that is running a backfill", what, p.Name), "wait until the backfill completes: weir pipeline status %s", p.Name)
}
