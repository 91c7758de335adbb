package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// ChangeSets combines the change that a command has decided on with the changes of its dependents.
type ChangeSets interface {
	Commit(ctx context.Context, c *Change) (Committed, error)
	// PlanDependents returns what would happen to the dependents, without changing anything.
	PlanDependents(ctx context.Context, c *Change) ([]*weirv1.ObjectChange, error)
}

// Committed is the result of ChangeSets.Commit.
type Committed struct {
	UID        string // of the pipeline, or of its backfill
	Unchanged  bool
	Dependents []*weirv1.ObjectChange
	Warnings   []*weirv1.Problem
}

// SetChangeSets must be called before the service is used. Change sets depend on this service to plan each pipeline.
func (s *Service) SetChangeSets(c ChangeSets) { s.changeSets = c }

// ErrMoved reports that a file has to be planned again, because its pipeline or a definition that it uses has changed.
var ErrMoved = problem.Refuse(catalog.ErrStale, "the pipeline or one of its definitions was changed concurrently; retry")

// maxCommandAttempts limits how often concurrent changes can make a command start over.
const maxCommandAttempts = 20

// replanned repeats a command while it fails because of a concurrent change.
func replanned[T any](command func() (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		if out, err := command(); attempt == maxCommandAttempts || !errors.Is(err, catalog.ErrStale) {
			return out, err
		}
	}
}

// commit applies the decision of a command in a change set. entry contains what the request asks for.
func (s *Service) commit(ctx context.Context, d *decision, entry catalog.ApplyPipeline, cascade bool) (Committed, error) {
	c := &Change{decision: d, entry: entry, Cascade: cascade}
	if err := c.listViews(); err != nil {
		return Committed{}, err
	}
	out, err := s.changeSets.Commit(ctx, c)
	if _, exists := s.Catalog().PipelineNamed(d.namespace, d.name()); c.existing() == nil && exists && errors.Is(err, catalog.ErrExists) {
		return out, ErrMoved
	}
	if d.backfill == nil {
		err = s.moved(d.old, err)
	}
	for _, o := range out.Dependents {
		if o.GetOutcome() == weirv1.ObjectChange_OUTCOME_UPDATED {
			d.changes.Graph = append(d.changes.Graph, "~ "+followingText(o))
		} else if o.GetOutcome() == weirv1.ObjectChange_OUTCOME_REBUILT {
			out.Warnings = append(out.Warnings, &weirv1.Problem{Message: followingText(o)})
		}
		out.Warnings = append(out.Warnings, o.GetWarnings()...)
	}
	out.Warnings = append(pipelines.Problems(d.warnings), out.Warnings...)
	return out, err
}

// moved distinguishes a concurrent rescale from a conflict with another user's revision.
func (s *Service) moved(old *catalog.Pipeline, err error) error {
	if old == nil || !errors.Is(err, catalog.ErrConflict) {
		return err
	}
	if now, ok := s.Catalog().Pipeline(old.UID); ok && now.Current.Number != old.Current.Number && (now.Current.Covers(old.Current.Number) || isMigrationOf(s.Catalog(), now, old)) {
		return ErrMoved
	}
	return err
}

// Revalidate checks that the decision of a command, which was made with an earlier catalog, still holds for the draft.
func (d *Draft) Revalidate(ctx context.Context, c *Change) error {
	state, p := d.Catalog(), c.decision.plan
	now, _ := state.PipelineNamed(p.namespace, p.name())
	switch old := c.existing(); {
	case p.submission.outdated(state, p.namespace, p.script.Copies()), old == nil && now != nil,
		p.submission.catalog != nil && d.ResourcesDeletedSince(p.submission.catalog, p.namespace):
		return ErrMoved
	case old == nil:
	case now == nil:
		return problem.Refuse(catalog.ErrNotFound, "cannot change pipeline %s: it was deleted concurrently", old.Name)
	case now.UID != old.UID:
		return ErrMoved
	case !c.Rebuilds() && now.Current.Number != old.Current.Number:
		return problem.Refuse(catalog.ErrConflict, "cannot change pipeline %s: it is at revision %d, but the change is based on revision %d; review the diff again",
			old.Name, now.Current.Number, old.Current.Number)
	}
	if err := d.namesFree(ctx, state, p); err != nil {
		return err
	}
	return d.checkPendingViews(ctx, c)
}

// AsMember returns the backfill of a command as it is built together with other pipelines.
func (d *Draft) AsMember(ctx context.Context, c *Change, m *Membership) (*Change, error) {
	alone := c.decision.backfill
	p, compared := *alone.plan, *alone.comparison
	p.member, p.incomplete, compared.plan = m, nil, &p
	member, decided := *c, *c.decision
	member.decision, decided.backfill = &decided, &rebuild{comparison: &compared, explicit: alone.explicit}
	err := d.prepare(ctx, decided.backfill)
	if errors.As(err, new(*obstacle)) {
		err = problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot backfill pipeline %s together with its readers, because %v", c.Name(), err), "%s", obstacleHint(err))
	}
	return &member, err
}

// describeDependents returns the lines of a diff for the objects that use the views of a pipeline.
func (s *Service) describeDependents(ctx context.Context, compared *comparison) ([]string, error) {
	c := &Change{decision: &decision{comparison: compared}, Undecided: true}
	if err := c.listViews(); err != nil {
		return nil, err
	}
	dependents, err := s.changeSets.PlanDependents(ctx, c)
	return dependentLines(dependents), err
}

func dependentLines(dependents []*weirv1.ObjectChange) (lines []string) {
	for _, o := range dependents {
		switch o.GetOutcome() {
		case weirv1.ObjectChange_OUTCOME_UNCHANGED:
			for _, w := range o.GetWarnings() {
				lines = append(lines, "~ "+w.GetMessage())
			}
		case weirv1.ObjectChange_OUTCOME_REFUSED:
			lines = append(lines, fmt.Sprintf("~ the change would break %s %s (%s)", o.GetKind(), o.GetName(), o.GetProblems()[0].GetMessage()))
		default:
			lines = append(lines, "~ "+followingText(o))
		}
	}
	return slices.Compact(lines)
}

func followingText(o *weirv1.ObjectChange) string {
	return fmt.Sprintf("%s %s reads a changed view, and is %s too", o.GetKind(), o.GetName(), strings.ToLower(strings.TrimPrefix(o.GetOutcome().String(), "OUTCOME_")))
}

// describeCommitted returns the pipeline that a commit has changed.
func (s *Service) describeCommitted(uid, verb, name string) (*weirv1.Pipeline, error) {
	state := s.Catalog()
	now, ok := state.Pipeline(uid)
	if !ok {
		return nil, problem.Refuse(catalog.ErrConflict, "cannot %s pipeline %s: the pipeline was deleted concurrently", verb, name)
	}
	return s.Describe(state, now), nil
}
