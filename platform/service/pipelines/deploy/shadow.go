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
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// ShadowPlan is the new version of a pipeline in a shadow run.
type ShadowPlan struct {
	Graph *jobgraph.Graph
	// Backfill means that the graph starts without state, and reads the history of its sources first.
	Backfill bool
	// Rewritten names the sinks whose earlier rows the backfill corrects or replaces.
	Rewritten []string
	// Partial is set if the backfill uses the remaining records of an incomplete history.
	Partial bool
	// Discarded are the operators whose state in the savepoint must not be restored.
	Discarded []string
	Notes     []string
}

// Recomputation returns the plan that computes the views, keyed sinks and changelog sinks of a graph from history.
func Recomputation(g *jobgraph.Graph) *ShadowPlan {
	plan := &ShadowPlan{Graph: g, Backfill: true}
	for _, r := range resultsOf(g) {
		if r.maintained && r.Kind != view.Kind {
			plan.Rewritten = append(plan.Rewritten, r.name)
		}
	}
	return plan
}

// Recomputation returns the plan that computes the results of a change from history.
func (c *Change) Recomputation() *ShadowPlan {
	plan := Recomputation(c.decision.Graph)
	if b := c.decision.backfill; b != nil {
		plan.Partial = !b.Complete
		for _, o := range b.outcomes {
			if b.Topics[o.ID] != "" && !o.maintained {
				plan.Rewritten = append(plan.Rewritten, o.name)
			}
		}
	}
	return plan
}

// PreviewStep is a pipeline whose stored rows a change set can change.
type PreviewStep struct {
	Name string
	// Pipeline is nil if the change set creates it.
	Pipeline *catalog.Pipeline
	Plan     *ShadowPlan
	// Empty contains the keys of the topics that do not exist yet.
	Empty []string
	// Topics contains the keys of the topics whose rows it receives from earlier steps; see ReadsRowsOf.
	Topics []string
	// Rows, unless it is nil, receives all differing rows, in pages.
	Rows func([]*weirv1.PreviewRow) error
}

// PlanShadow plans the file of a shadow run to continue from a savepoint. Without a savepoint, it only validates the file.
func (s *Service) PlanShadow(ctx context.Context, r *weirv1.StartShadowRunRequest, savepoint string) (*ShadowPlan, error) {
	script, err := s.parseAndPush(ctx, r.GetNamespace(), r.GetFile())
	if err != nil {
		return nil, err
	}
	d, err := s.resolve(ctx, r.GetNamespace(), script, "", replanning{})
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok && bad.Pipeline != "" && bad.Pipeline != r.GetPipeline() {
		return nil, otherPipeline(bad.Pipeline, r.GetPipeline())
	}
	switch {
	case err != nil:
		return nil, err
	case d.name() != r.GetPipeline():
		return nil, otherPipeline(d.name(), r.GetPipeline())
	case d.namespace != r.GetNamespace():
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "the file specifies namespace %s, but the request specifies namespace %s", d.namespace, r.GetNamespace()), "select the file's namespace with --namespace")
	case savepoint == "":
		p, err := s.plan(ctx, d, planOptions{})
		if err != nil {
			return nil, err
		}
		return &ShadowPlan{Graph: p.Graph}, nil
	}
	if d, err = s.fromSavepoint(ctx, d, savepoint, catalog.PositionsKeep); err != nil {
		return nil, err
	}
	c, err := s.planAndCompare(ctx, d, planOptions{})
	if err != nil {
		return nil, err
	}
	if lost := c.withoutState(); r.GetBackfill() || lost != "" && !r.GetAllowDroppedState() {
		return s.planShadowBackfill(ctx, c, lost, r.GetBackfill())
	}
	if c, err = s.discardState(ctx, c); err != nil {
		return nil, err
	}
	if _, err := c.checkLosses(true, backfillChoice{}); err != nil {
		return nil, err
	}
	out := &ShadowPlan{Graph: c.Graph, Discarded: c.discarded}
	if lost := c.withoutState(); lost != "" {
		out.Notes = append(out.Notes, "the new version starts with empty state for "+lost)
	}
	for _, o := range c.outcomes {
		if slices.Contains(dependenciesIn(o.upstream), registry.ImpureFunction) {
			out.Notes = append(out.Notes, o.name+" depends on "+registry.ImpureFunction+"; rare random values can be reported as differences")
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
func (c *comparison) withoutState() string {
	for _, change := range c.states {
		_, o, ok := c.Graph.Operator(change.GetOperator())
		if !ok || change.GetState() == positions {
			continue
		}
		feeds := func(r outcome) bool {
			return r.fate != added && slices.ContainsFunc(r.upstream, func(u *jobgraph.Operator) bool { return u.ID == o.ID })
		}
		replaced := change.GetKind() == weirv1.StateChange_KIND_NEW && planner.Label(o) != "" && !registry.Of(o.Kind).UserState && o.Kind != view.Kind
		if change.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE || replaced && slices.ContainsFunc(c.outcomes, feeds) {
			return planner.Title(o)
		}
	}
	return ""
}

func (s *Service) planShadowBackfill(ctx context.Context, c *comparison, lost string, explicit bool) (*ShadowPlan, error) {
	why, hint := "", "omit --backfill"
	if lost != "" {
		why, hint = fmt.Sprintf(", because %s cannot use the existing state", lost), "use --allow-dropped-state to start with empty state"
	}
	err := cmp.Or(c.replayable(), c.editedState())
	if err == nil {
		err = s.checkSavedHistory(ctx, c.plan)
	}
	if err != nil {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "the new version requires a backfill%s, but %v", why, err), "%s", hint)
	}
	p, err := s.plan(ctx, c.fromScratch(), c.planOptions)
	if err != nil {
		return nil, err
	}
	plan := Recomputation(p.Graph)
	plan.Notes = []string{"the new version is recomputed from the history of its sources" + why + ", so all stored rows are compared"}
	for _, o := range c.outcomes {
		if explicit && o.topic() != "" && !o.maintained {
			plan.Rewritten = append(plan.Rewritten, o.name)
		}
	}
	return plan, nil
}

// checkSavedHistory returns an error if a source no longer has all records up to the positions in the savepoint.
func (s *Service) checkSavedHistory(ctx context.Context, p *plan) error {
	progress, err := sourcebound.ProgressIn(ctx, s.Options.Blobs, p.oldGraph, p.saved)
	if err != nil {
		return err
	}
	for _, o := range p.Graph.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		if err := sourcebound.CheckHistory(ctx, s.Service, connector.Caller{Namespace: p.namespace}, o, progress[sourcebound.Counterpart(p.oldGraph, o)]); err != nil {
			return fmt.Errorf("the history of source %s cannot be read: %w", o.ID, err)
		}
	}
	return nil
}
