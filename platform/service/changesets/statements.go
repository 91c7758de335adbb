package changesets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// buildWait is how long a statement waits for a change set, which continues afterward.
var buildWait = backoff.Policy{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond, Timeout: time.Hour}

// maxStatementAttempts limits how often the statements of other sessions can precede a statement.
const maxStatementAttempts = 100

// errOutdated reports that one of the requested objects has changed since Request.Basis.
var errOutdated = problem.Hint(problem.Refuse(catalog.ErrConflict, "a definition was changed concurrently"), "retry the statement")

// Define applies the definitions of SQL statements, and waits until their dependents have followed. It changes nothing if the
// result contains a Refusal.
func (s *Service) Define(ctx context.Context, r *Request) ([]*weirv1.ObjectChange, error) {
	for _, uid := range r.Drops {
		defer s.Backfills.Reserve(uid)()
	}
	a, err := s.apply(ctx, r, func(p *plan) error {
		for _, d := range r.Definitions {
			was, _ := cmp.Or(r.Basis, p.before).DefinitionOf(r.Namespace, d.Object)
			if is, _ := p.before.DefinitionOf(r.Namespace, d.Object); is != was {
				return errOutdated
			}
		}
		for _, pipeline := range r.Pipelines {
			was, _ := cmp.Or(r.Basis, p.before).PipelineNamed(r.Namespace, pipeline.Name)
			if is, _ := p.before.PipelineNamed(r.Namespace, pipeline.Name); !sameVersion(was, is) {
				return errOutdated
			}
		}
		return nil
	})
	switch {
	case errors.Is(err, errRefused):
		return a.plan.objects(), nil
	case err != nil:
		return nil, err
	}
	if len(r.Pipelines) > 0 { // only a statement's own pipeline can discard state
		n := a.plan.node(catalog.ObjectOf(catalog.ObjectPipeline, r.Pipelines[0].Name))
		n.Warnings = append(n.Warnings, a.warnings...)
	}
	if a.id == 0 {
		var changes []catalog.Object
		for n := range a.plan.changes() {
			if n.retirement != nil {
				if err := s.remove(ctx, n); err != nil {
					return nil, err
				}
			} else if n.existing != nil { // a new pipeline can wait for slots
				changes = append(changes, n.id)
			}
		}
		for retry := removalWait.Start(); s.unsettled(ctx, r.Namespace, changes) != "" && retry.Wait(ctx); {
			continue
		}
		return a.plan.objects(), nil
	}
	set, err := s.await(ctx, r.Namespace, a.id)
	if err == nil && set.State != catalog.ChangeSetApplied {
		err = problem.Refuse(pipelines.ErrRefused, "the backfill failed, and the previous definitions remain: %s", cmp.Or(set.Error, "it was canceled"))
	}
	return a.plan.objects(), err
}

// remove deletes a dropped pipeline when it has stopped, and adds the warnings about its external resources to its node.
func (s *Service) remove(ctx context.Context, n *node) (err error) {
	warnings := []string{"pipeline " + n.GetName() + " has not stopped yet, and is deleted when it has"}
	for retry := removalWait.Start(); ; {
		p, exists := s.Deploy.Catalog().Pipeline(n.existing.UID)
		if !exists {
			return nil
		}
		if !pipelines.Runs(p) {
			warnings, err = s.Backfills.RemoveDropped(ctx, p)
			break
		}
		if !retry.Wait(ctx) {
			break
		}
	}
	for _, w := range warnings {
		n.Warnings = append(n.Warnings, &weirv1.Problem{Message: w})
	}
	return err
}

// BrokenDependents describes the dependents that a change set has refused.
func BrokenDependents(objects []*weirv1.ObjectChange) string {
	var broken []string
	for _, o := range objects {
		if o.GetDependent() && o.GetOutcome() == refused {
			broken = append(broken, fmt.Sprintf("%s %s (%s)", o.GetKind(), o.GetName(), o.GetProblems()[0].GetMessage()))
		}
	}
	return strings.Join(broken, ", ")
}

// Retry runs a statement again while it fails because of another statement. It first waits for that statement's change set.
func (s *Service) Retry(ctx context.Context, statement func() error) error {
	for attempt := 1; ; attempt++ {
		if err := statement(); attempt == maxStatementAttempts || !errors.Is(err, errOutdated) && !s.awaitedOther(ctx, err) {
			return err
		}
	}
}

// awaitedOther reports whether an error was caused by the change set of another statement, and that change set has ended by now.
func (s *Service) awaitedOther(ctx context.Context, err error) bool {
	busy, ok := errors.AsType[*pipelines.BusyError](err)
	if !ok || busy.ChangeSet.Project != "" {
		return false
	}
	_, err = s.await(ctx, busy.ChangeSet.Namespace, busy.ChangeSet.ID)
	return err == nil
}

// await returns a change set when it has ended.
func (s *Service) await(ctx context.Context, namespace string, id uint64) (*catalog.ChangeSet, error) {
	for retry := buildWait.Start(); ; {
		set, err := s.find(namespace, id)
		if err != nil || !set.Active() {
			return set, err
		}
		if !retry.Wait(ctx) {
			return nil, problem.Hint(fmt.Errorf("the backfill continues in change set %d: %w", id, cmp.Or(context.Cause(ctx), context.DeadlineExceeded)),
				"repeat the statement to wait for it, or run weir changeset wait %d", id)
		}
	}
}
