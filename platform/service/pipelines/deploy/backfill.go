package deploy

import (
	"context"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// besideSuffix ends the name of a pipeline that is built beside another.
const besideSuffix = "-next"

// beside makes the successor of a pipeline, if that was asked for and something would begin
// empty otherwise. It answers nothing where a file is to be applied as any other.
func (s *Service) beside(ctx context.Context, p *planned, r *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
	if p.old == nil {
		return nil, nil //nolint:nilnil // there is no answer, and nothing wrong
	}
	name := p.File.Name.Value
	if p.old.Hidden() {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "apply pipeline %s: the name is in use by the backfill of another pipeline", name), "choose another pipeline name")
	}
	if next, ok := s.Catalog().Successor(p.old); ok && p.old.Current.Spec != p.spec {
		if next.Current.Spec == p.spec {
			return &weirv1.ApplyPipelineResponse{Pipeline: s.Describe(s.Catalog(), next), Unchanged: true, Diff: p.diff()}, nil
		}
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "apply pipeline %s: a backfill is in progress in pipeline %s", name, next.Name),
			"weir pipeline status %[1]s shows its progress; to cancel it, run weir pipeline stop %[1]s, then weir pipeline delete %[1]s", next.Name)
	}
	if !r.GetBackfill() {
		return nil, nil //nolint:nilnil // as above
	}
	diff := p.diff()
	diff.BeginsEmpty = append(diff.GetBeginsEmpty(), rewritten(p.oldGraph, p.Graph)...)
	for _, o := range p.outcomes() {
		if o.stale {
			diff.BeginsEmpty = append(diff.BeginsEmpty, o.name)
		}
	}
	slices.Sort(diff.BeginsEmpty)
	if diff.BeginsEmpty = slices.Compact(diff.GetBeginsEmpty()); len(diff.GetBeginsEmpty()) == 0 {
		p.Warnings = append(p.Warnings, pipelinefile.Problem{Message: "--backfill has no effect, because no view or topic has a changed query", Hint: recomputeHint})
		return nil, nil //nolint:nilnil // as above
	}
	if r.GetStopped() || r.GetFromSavepoint() != "" {
		return nil, problem.Refuse(catalog.ErrInvalid, "apply pipeline %s: --backfill cannot be combined with --stopped or --from-savepoint", name)
	}
	if err := buildable(p); err != nil {
		return nil, err
	}
	renewed, err := s.renewable(ctx, p)
	if err != nil {
		return nil, err
	}
	old := p.old
	if len(renewed) > 0 && old.Job.Last == nil {
		return nil, nil //nolint:nilnil // nobody has seen anything of it
	}
	p.old, p.oldGraph = nil, nil // it begins with nothing, so it need not be as the other is
	if err := s.remake(ctx, p); err != nil {
		return nil, err
	}
	if err := s.warnOfReaders(ctx, p, renewed); err != nil {
		return nil, err
	}
	s.Typing().Lock()
	defer s.Typing().Unlock()
	if err := s.namesFree(ctx, s.Catalog(), p); err != nil {
		return nil, err
	}
	succeeds := &catalog.Succession{UID: old.UID, Spec: old.Current.Spec}
	if len(renewed) > 0 {
		succeeds.Graph, succeeds.SleepMs = p.graph, p.sleep.Milliseconds()
		if err := s.Options.Node.Raise(ctx, catalog.LevelBeginnings); err != nil {
			return nil, fmt.Errorf("apply pipeline %s: %w", name, err)
		}
		if err := s.build(ctx, p, old, renewed); err != nil {
			return nil, fmt.Errorf("apply pipeline %s: %w", name, err)
		}
	}
	result, err := s.enter(ctx, p, &catalog.ApplyPipeline{Name: name + besideSuffix, Succeeds: succeeds})
	if err != nil {
		return nil, err
	}
	state := s.Catalog()
	now, ok := state.Pipeline(result.UID)
	if !ok {
		return nil, problem.Refuse(catalog.ErrConflict, "apply pipeline %s: the backfill pipeline was deleted concurrently", name)
	}
	return &weirv1.ApplyPipelineResponse{Pipeline: s.Describe(state, now), Diff: diff, Warnings: pipelines.Problems(p.Warnings)}, nil
}

// buildable refuses to build what others would see twice, or what cannot be compared.
func buildable(p *planned) error {
	refuse := func(hint, format string, args ...any) error {
		return misplaced(p.File, pipelinefile.Pos{Line: 1, Column: 1}, hint, "a backfill can only rebuild views and topics from topics, but "+format, args...)
	}
	if p.Messages != "" || len(pipelines.FunctionTypes(p.oldGraph)) > 0 {
		return refuse("use --allow-dropped-state to apply the change without the earlier input", "this pipeline has or had stateful functions")
	}
	for i := range p.Graph.Stages {
		for j := range p.Graph.Stages[i].Operators {
			o := &p.Graph.Stages[i].Operators[j]
			kind, _ := pipelines.Connection(o)
			switch {
			case o.Kind == sink.Kind && kind != connectors.Topic:
				return refuse("move that sink to a separate pipeline, or use --allow-dropped-state to apply the change without the earlier input", "sink %s would write all results to %s again", o.ID, pipelines.Endpoint(o))
			case o.Kind == source.Kind && kind != connectors.Topic:
				return refuse("use --allow-dropped-state to apply the change without the earlier input", "source %s reads %s", o.ID, pipelines.Endpoint(o))
			case startsAtEnd(o):
				return refuse("remove the 'start' option", "source %s starts at the end of its topic", o.ID)
			}
		}
	}
	return nil
}
