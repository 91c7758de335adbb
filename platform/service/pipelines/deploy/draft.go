package deploy

import (
	"context"
	"errors"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Draft plans the pipelines of a change set against a catalog that already contains its earlier changes. Planning changes
// nothing outside the draft. A Draft is not safe for concurrent use.
type Draft struct {
	*Service
	contents *pipelines.Draft
}

// NewDraft returns a draft that starts from a version of the catalog.
func (s *Service) NewDraft(state *catalog.State) *Draft {
	service, contents := *s, &pipelines.Draft{State: state, Objects: map[string][]byte{}}
	service.Service = s.WithDraft(contents)
	return &Draft{&service, contents}
}

// PushInlineFunctions does nothing, because planning uploads nothing.
func (*Draft) PushInlineFunctions(context.Context, string, *frontend.Script) error { return nil }

// Enter applies a command to the draft.
func (d *Draft) Enter(c catalog.Command) (err error) {
	d.contents.State, _, err = d.contents.State.Apply(c)
	return err
}

// Retire drops a pipeline from the draft.
func (d *Draft) Retire(r catalog.Retirement) error {
	state, err := d.contents.State.RetirePipeline(r)
	if err == nil {
		d.contents.State = state
	}
	return err
}

// Add enters a planned pipeline into the draft, as it will be after the switch.
func (d *Draft) Add(c *Change) error {
	entry := &catalog.ApplyPipeline{Namespace: c.Namespace(), Name: c.Name(), Revision: c.decision.revision(c.decision.final), Desired: c.entry.Desired, From: c.decision.start}
	if entry.Revision.Modules = nil; c.Undecided { // the modules may not have been pushed
		entry.Desired = catalog.DesiredStopped // which requires no slots and no consent
	}
	d.contents.Objects[objects.Graph(entry.Revision.Graph)] = c.decision.final.encoded
	d.contents.Objects[objects.File(entry.Revision.Spec)] = c.decision.script.Text()
	return d.Enter(entry)
}

// AfterBackfills returns a copy of the draft in which the backfills of a namespace have taken over, and the names of their
// pipelines. The members of change sets are omitted.
func (d *Draft) AfterBackfills(namespace string) (future *Draft, names []string) {
	future = d.NewDraft(d.Catalog())
	future.contents.Objects = d.contents.Objects
	for next := range d.Catalog().HiddenPipelines() {
		if next.Namespace != namespace || next.Succeeds == nil || next.Succeeds.ChangeSet != 0 {
			continue
		}
		old, ok := d.Catalog().Pipeline(next.Succeeds.UID)
		if ok && future.Enter(&catalog.ApplyPipeline{Namespace: namespace, Name: old.Name, Revision: next.Current, Desired: catalog.DesiredStopped}) == nil {
			names = append(names, old.Name)
		}
	}
	return future, names
}

// Membership describes the other pipelines with which a backfill would switch.
type Membership struct {
	// NewViews contains the materialized views that the change set creates or rebuilds.
	NewViews map[string]bool
	// Feeds is set if another pipeline is built from its views before the switch.
	Feeds bool
}

// Intent is what a change set asks of one pipeline.
type Intent struct {
	Namespace string
	Script    *frontend.Script
	// Rebuild recomputes all results, even if the script is unchanged.
	Rebuild bool
	// Follows is set if only the definitions that the pipeline uses have changed. Its topics then keep their records if possible,
	// and it is not rebuilt unless it is running.
	Follows bool
	Membership
	// Renames contains the new names of the tables and views that the change set renames.
	Renames map[string]string
	// Statement is set if a SQL statement defines the pipeline.
	Statement *Statement
}

// Statement contains the choices of a SQL statement. Its keywords give consent in advance, so its change lists no losses.
type Statement struct {
	// Edits is set if the user's text differs from the stored one, which is then replaced even if it computes the same.
	Edits bool
	// Backfills allows a backfill, which also rebuilds the pipeline's topics.
	Backfills      bool
	Force, Cascade bool
}

// Plan decides how a pipeline reaches the definition of an intent. It prefers an update in place to a backfill, and both to a loss,
// which the result lists. It returns nil if the pipeline is unchanged.
func (d *Draft) Plan(ctx context.Context, in *Intent) (*Change, error) {
	forced := in.Statement != nil && in.Statement.Force
	first, err := d.compareIntent(ctx, in, &weirv1.ApplyPipelineRequest{Backfill: forced, AllowDroppedState: forced})
	if err != nil {
		return nil, err
	}
	if first.old != nil && !in.Rebuild && (in.Statement == nil || !in.Statement.Edits) && first.sameComputation() && first.sameSettings() {
		// The stored script determines what the pipeline follows later, so it has to use the same names.
		stored, err := d.StoredText(ctx, first.old.Current.Graph, first.old.Current.Spec)
		if err != nil || first.old.Current.Spec == first.spec || frontend.Parse(nil, stored).UsesSameNames(first.script) {
			return nil, err
		}
	}
	if err := d.checkIdle(first); err != nil {
		return nil, err
	}
	choose := d.choose
	if in.Statement != nil {
		choose = d.chooseAsStated
	}
	c, err := choose(ctx, in, first)
	switch {
	case err != nil:
		return nil, err
	case in.Follows && c.Rebuilds() && !pipelines.Runs(first.old) && first.old.Job.State != catalog.JobFinished:
		return nil, problem.Refuse(pipelines.ErrRefused, "its results would have to be rebuilt, but it is %s, so resume it first", first.old.Shown())
	}
	if in.Statement == nil {
		c.Losses = append(c.Losses, c.decision.skippedHistory()...)
	}
	if err := c.listViews(); err != nil {
		return nil, err
	}
	return c, d.checkPendingViews(ctx, c)
}

func (d *Draft) compareIntent(ctx context.Context, in *Intent, r *weirv1.ApplyPipelineRequest) (*comparison, error) {
	definition, err := d.resolve(ctx, in.Namespace, in.Script, "", replanning{replan: r.GetBackfill(), backfill: r.GetBackfill()})
	if err != nil {
		return nil, err
	}
	if definition.namespace != in.Namespace {
		return nil, misplaced(definition.compiled, definition.compiled.Namespace.Pos, "remove the namespace from the file", "the file is for namespace %s, but the change set is for %s", definition.namespace, in.Namespace)
	}
	if definition, err = definition.afterRenames(in.Renames); err != nil {
		return nil, err
	}
	if definition.old != nil && (definition.spec != definition.old.Current.Spec || r.GetBackfill()) {
		if definition, err = d.afterBackfill(ctx, definition); err != nil {
			return nil, err
		}
	}
	return d.planAndCompare(ctx, definition, planOptions{acceptsLoss: r.GetAllowDroppedState(), intent: in, member: &in.Membership})
}

// checkIdle rejects a change to a pipeline that a backfill or a migration is about to replace.
func (d *Draft) checkIdle(c *comparison) error {
	if c.old == nil {
		return nil
	}
	if next, ok := d.Catalog().Successor(c.old); ok {
		if set, ok := d.Catalog().ChangeSet(c.namespace, next.Succeeds.ChangeSet); ok {
			return &pipelines.BusyError{ChangeSet: set, Object: catalog.ObjectOf(catalog.ObjectPipeline, c.name())}
		}
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "a backfill is in progress in pipeline %s", next.Name), "retry when it has completed; weir pipeline status %s shows its progress", next.Name)
	}
	if migrate.IsFormer(c.oldGraph) && c.intent.Statement == nil { // a statement is how a user completes a migration
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "it has not been migrated from an earlier release yet"), "weir pipeline status %s shows the next step", c.name())
	}
	return nil
}

// choose tries an update in place, then a backfill, and then the same with consent to losses.
func (d *Draft) choose(ctx context.Context, in *Intent, first *comparison) (*Change, error) {
	var inPlace *decision
	var refusal error
	if !in.Rebuild || first.old == nil {
		if inPlace, refusal = d.decide(ctx, first, &weirv1.ApplyPipelineRequest{}); refusal == nil && (in.Follows || len(first.changedTopics()) == 0) {
			return &Change{decision: inPlace}, nil
		}
	}
	backfills := first.old != nil && (in.Rebuild || len(first.rebuilt()) > 0)
	if backfills && (refusal == nil || isRefusal(refusal)) {
		var rebuilt *decision
		if rebuilt, refusal = d.decideIntent(ctx, in, &weirv1.ApplyPipelineRequest{Backfill: true}); refusal == nil {
			return &Change{decision: rebuilt, Losses: d.backfillLosses(ctx, rebuilt)}, nil
		}
	}
	switch {
	case !isRefusal(refusal):
		return nil, refusal
	case inPlace != nil:
		losses, err := d.staleTopics(ctx, first)
		return &Change{decision: inPlace, Losses: losses}, err
	}
	accepted, err := d.decideIntent(ctx, in, &weirv1.ApplyPipelineRequest{Backfill: backfills, AllowDroppedState: true, AllowDuplicates: true, Cascade: true})
	if err != nil {
		return nil, err
	}
	if in.Rebuild && first.old != nil && accepted.backfill == nil { // consent would apply it in place
		return nil, refusal
	}
	return &Change{decision: accepted, Losses: append(accepted.losses(refusal), d.backfillLosses(ctx, accepted)...)}, nil
}

// chooseAsStated decides with the consent that a statement gives.
func (d *Draft) chooseAsStated(ctx context.Context, in *Intent, c *comparison) (_ *Change, err error) {
	s := in.Statement
	r := &weirv1.ApplyPipelineRequest{
		Backfill: c.old != nil && (s.Force || s.Backfills && len(c.rebuilt()) > 0), AllowDroppedState: s.Force, Cascade: s.Cascade,
		AllowDuplicates: c.old == nil, // the caller compares a new insert with the others
	}
	if r.GetBackfill() && !s.Force {
		if c, err = d.compareIntent(ctx, in, r); err != nil {
			return nil, err
		}
	}
	decided, err := d.decide(ctx, c, r)
	if hint, ok := problem.HintOf(err); ok && c.old != nil && errors.Is(err, pipelines.ErrRefused) && s.Backfills && !s.Force {
		err = problem.Hint(err, "%s; in a statement, FORCE before AS means --backfill --allow-dropped-state", hint)
	}
	return &Change{decision: decided}, err
}

func (d *Draft) decideIntent(ctx context.Context, in *Intent, r *weirv1.ApplyPipelineRequest) (*decision, error) {
	c, err := d.compareIntent(ctx, in, r)
	if err != nil {
		return nil, err
	}
	return d.decide(ctx, c, r)
}

func isRefusal(err error) bool {
	return errors.Is(err, pipelines.ErrRefused) || errors.Is(err, catalog.ErrInUse)
}

// checkPendingViews rejects dependencies that a backfill in progress is going to break.
func (d *Draft) checkPendingViews(ctx context.Context, c *Change) error {
	state := d.Catalog()
	for next := range state.HiddenPipelines() {
		if next.Namespace != c.Namespace() || next.Succeeds == nil || len(c.Reads) == 0 {
			continue
		}
		old, ok := state.Pipeline(next.Succeeds.UID)
		if !ok {
			continue
		}
		before, err := d.ViewsOfPipeline(ctx, old)
		if err != nil {
			return err
		}
		after, err := d.ViewsOfPipeline(ctx, next)
		if err != nil {
			return err
		}
		for _, r := range c.Reads {
			if reason := r.BrokenBy(before, after); reason != "" {
				return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot change pipeline %s: when the backfill of pipeline %s completes, %s", c.Name(), old.Name, reason),
					"retry after the backfill; weir pipeline status %s shows its progress", next.Name)
			}
		}
	}
	return nil
}
