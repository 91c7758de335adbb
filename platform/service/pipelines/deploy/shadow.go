package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// ShadowPlan is the new version of a pipeline in a shadow run.
type ShadowPlan struct {
	Graph *jobgraph.Graph
	// Backfill means that the graph starts without state, and reads the history of its sources first.
	Backfill bool
	// Discarded are the operators whose state in the savepoint must not be restored.
	Discarded []string
	Notes     []string
}

// PlanShadow plans the file of a shadow run to continue from a savepoint. Without a savepoint, it only validates the file.
func (s *Service) PlanShadow(ctx context.Context, r *weirv1.StartShadowRunRequest, savepoint string) (*ShadowPlan, error) {
	if err := s.PushInlineFunctions(ctx, r.GetNamespace(), []byte(r.GetFile())); err != nil {
		return nil, err
	}
	p, err := s.plan(ctx, r.GetNamespace(), r.GetFile(), false)
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok && bad.Pipeline != "" && bad.Pipeline != r.GetPipeline() {
		return nil, otherPipeline(bad.Pipeline, r.GetPipeline())
	}
	switch {
	case err != nil:
		return nil, err
	case p.File.Name.Value != r.GetPipeline():
		return nil, otherPipeline(p.File.Name.Value, r.GetPipeline())
	case p.namespace != r.GetNamespace():
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "the file specifies namespace %s, but the request specifies namespace %s", p.namespace, r.GetNamespace()), "select the file's namespace with --namespace")
	}
	if savepoint == "" {
		return &ShadowPlan{Graph: p.Graph}, nil
	}
	if err := s.compareWith(ctx, p, savepoint); err != nil {
		return nil, err
	}
	if lost := p.withoutState(); r.GetBackfill() || lost != "" && !r.GetAllowDroppedState() {
		return s.planShadowBackfill(ctx, p, lost)
	}
	if err := s.discardState(ctx, p, func() error { return s.remake(ctx, p) }); err != nil {
		return nil, err
	}
	if err := p.allowed(p.diff(), true); err != nil {
		return nil, err
	}
	out := &ShadowPlan{Graph: p.Graph, Discarded: p.discarded}
	if lost := p.withoutState(); lost != "" {
		out.Notes = append(out.Notes, "the new version starts with empty state for "+lost)
	}
	for _, o := range p.outcomes() {
		if slices.Contains(dependenciesIn(o.upstream), impureFunction) {
			out.Notes = append(out.Notes, o.name+" depends on "+impureFunction+"; rare random values can be reported as differences")
		}
		if o.stale && o.fate != added {
			out.Notes = append(out.Notes, o.name+" has a changed query, which was applied to the new input only; add --backfill to recompute its state")
		}
	}
	return out, nil
}

func otherPipeline(got, want string) error {
	return problem.Hint(problem.Refuse(catalog.ErrInvalid, "the file defines pipeline %s, but the request is for pipeline %s", got, want), "set the name in the file to the name of the running pipeline")
}

// withoutState names an operator that an existing result depends on and that cannot continue from the earlier state. It
// returns an empty string if there is none. A function that only gains a state can continue.
func (p *planned) withoutState() string {
	outcomes := p.outcomes()
	for _, c := range p.diff().GetState() {
		_, o, ok := p.Graph.Operator(c.GetOperator())
		if !ok || c.GetState() == positions {
			continue
		}
		feeds := func(r outcome) bool {
			return r.fate != added && slices.ContainsFunc(r.upstream, func(u *jobgraph.Operator) bool { return u.ID == o.ID })
		}
		replaced := c.GetKind() == weirv1.StateChange_KIND_NEW && planner.Label(o) != "" && o.Kind != udf.Kind && o.Kind != view.Kind
		if c.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE || replaced && slices.ContainsFunc(outcomes, feeds) {
			return planner.Title(o)
		}
	}
	return ""
}

func (s *Service) planShadowBackfill(ctx context.Context, p *planned, lost string) (*ShadowPlan, error) {
	why, hint := "", "omit --backfill"
	if lost != "" {
		why, hint = fmt.Sprintf(", because %s cannot use the existing state", lost), "use --allow-dropped-state to start with empty state"
	}
	err := cmp.Or(p.replayable(), p.editedState())
	if err == nil {
		err = s.checkSavedHistory(ctx, p)
	}
	if err != nil {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "the new version requires a backfill%s, but %v", why, err), "%s", hint)
	}
	p.replaced = p.oldGraph
	p.old, p.oldGraph, p.savepoint, p.saved = nil, nil, nil, nil
	if err := s.remake(ctx, p); err != nil {
		return nil, err
	}
	return &ShadowPlan{Graph: p.Graph, Backfill: true, Notes: []string{"the state of the new version is recomputed from the history of its sources" + why}}, nil
}

// checkSavedHistory returns an error if a source no longer has all records up to the positions in the savepoint.
func (s *Service) checkSavedHistory(ctx context.Context, p *planned) error {
	progress, err := backfill.ProgressIn(ctx, s.Options.Blobs, p.oldGraph, p.saved)
	if err != nil {
		return err
	}
	for _, o := range p.Graph.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		if err := s.backfill.CheckHistory(ctx, p.namespace, o, progress[backfill.Counterpart(p.oldGraph, o)]); err != nil {
			return fmt.Errorf("the history of source %s cannot be read: %w", o.ID, err)
		}
	}
	return nil
}
