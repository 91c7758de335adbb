package changesets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// rollbackRetry is the pause after an automatic rollback has failed, for example because the object store was unavailable.
const rollbackRetry = 5 * time.Second

// rollBackProjects restores the previous change set of a project if the scheduler has rolled back one of the pipelines of its latest
// one. That pipeline would otherwise run with other definitions than the rest of the project. An attempt is repeated unless it was
// refused. It runs until ctx is canceled.
func (s *Service) rollBackProjects(ctx context.Context) {
	due, seen, retries := map[key]time.Time{}, uint64(0), false // the zero time means never again
	for backoff.Sleep(ctx, idleInterval) {
		state := s.Deploy.Catalog()
		if !s.Deploy.Options.Node.Leads() || state.Revision == seen && !retries {
			continue
		}
		next := map[key]time.Time{}
		seen, retries = state.Revision, false
		for _, history := range historiesIn(state) {
			if len(history) < 2 || !hasFailedRevision(state, history[len(history)-1]) {
				continue
			}
			latest, previous := history[len(history)-1], history[len(history)-2]
			k := key{latest.Namespace, latest.ID}
			at, tried := due[k]
			if !tried || !at.IsZero() && time.Now().After(at) {
				at = s.attemptRollback(ctx, latest, previous)
			}
			next[k], retries = at, retries || !at.IsZero()
		}
		due = next
	}
}

// attemptRollback returns the time of the next attempt, or the zero time if there is none.
func (s *Service) attemptRollback(ctx context.Context, latest, previous *catalog.ChangeSet) time.Time {
	err := panics.Catch(func() error { return s.rollBack(ctx, latest, previous) })
	if err == nil || ctx.Err() != nil {
		return time.Time{}
	}
	log := s.Deploy.Options.Log.With("namespace", latest.Namespace, "project", latest.Project, "change_set", latest.ID, "error", err)
	if errors.Is(err, pipelines.ErrRefused) {
		log.Warn("cannot roll back a project automatically, although one of its pipelines was rolled back; run weir rollback")
		return time.Time{}
	}
	log.Warn("failed to roll back a project automatically; retrying")
	return time.Now().Add(rollbackRetry)
}

// historiesIn returns the change sets of each project that have switched or still can, oldest first.
func historiesIn(state *catalog.State) map[string][]*catalog.ChangeSet {
	histories := map[string][]*catalog.ChangeSet{}
	for set := range state.ChangeSets("") {
		if name := catalog.Key(set.Namespace, set.Project); set.Project != "" && (set.Active() || set.State == catalog.ChangeSetApplied) {
			histories[name] = append(histories[name], set)
		}
	}
	return histories
}

// hasFailedRevision reports whether a revision that a user's change set has applied was rolled back. It is false once an automatic
// rollback has followed, even one that was canceled.
func hasFailedRevision(state *catalog.State, set *catalog.ChangeSet) bool {
	if set.Active() || set.By == project.AutomaticRollback {
		return false
	}
	for p := range state.Pipelines(set.Namespace) {
		r, rolledBack := state.TakenBack(p)
		if rolledBack && r.By == set.By && set.Created <= r.Revision.Applied && r.Revision.Applied <= set.Since &&
			state.ProjectOf(p.Namespace, catalog.ObjectOf(catalog.ObjectPipeline, p.Name)) == set.Project {
			return !slices.ContainsFunc(slices.Collect(state.ChangeSets(set.Namespace)), func(later *catalog.ChangeSet) bool {
				return later.ID > set.ID && later.Project == set.Project && later.By == project.AutomaticRollback
			})
		}
	}
	return false
}

// rollBack applies the definitions of the previous change set, unless that would lose something. The topics of the latest one remain.
func (s *Service) rollBack(ctx context.Context, latest, previous *catalog.ChangeSet) error {
	restored, err := s.contentsOf(ctx, previous)
	current, otherErr := s.contentsOf(ctx, latest)
	if err = errors.Join(err, otherErr); err != nil {
		return err
	}
	topics := current.GetProject().GetTopics()
	restored.Project.Topics = append(slices.DeleteFunc(restored.GetProject().GetTopics(), func(old *weirv1.ProjectTopic) bool {
		return slices.ContainsFunc(topics, func(t *weirv1.ProjectTopic) bool { return t.GetName() == old.GetName() })
	}), topics...)
	ctx = auth.With(ctx, auth.Principal{ID: project.AutomaticRollback, Role: catalog.RoleDeploy})
	r, invalid, err := s.requestOf(ctx, latest.Namespace, &weirv1.Deployment{Project: restored.GetProject()})
	if err != nil {
		return err
	} else if invalid != nil {
		return refusalError(invalid)
	}
	a, err := s.apply(ctx, r, func(p *plan) error {
		if now := historiesIn(p.before)[catalog.Key(latest.Namespace, latest.Project)]; len(now) == 0 || now[len(now)-1].ID != latest.ID {
			return fmt.Errorf("the project was deployed again: %w", catalog.ErrConflict)
		}
		for n := range p.changes() {
			if len(n.GetLosses()) > 0 {
				return problem.Refuse(pipelines.ErrRefused, "%s %s would have a loss: %s", n.GetKind(), n.GetName(), n.GetLosses()[0])
			}
		}
		return nil
	})
	if errors.Is(err, errRefused) {
		return refusalError(a.plan.objects())
	}
	return err
}

// pins returns the pipelines whose automatic rollback would restore a replaced definition, or break a reader of their views. Such a
// pipeline fails instead. The pipelines of the project are not included, because they are rolled back together.
func (p *plan) pins(ctx context.Context) (names []string, _ error) {
	var reads []pipelines.ViewRead
	for n := range p.changes() {
		if n.change == nil {
			continue
		}
		if reads = append(reads, n.change.Reads...); n.Dependent {
			names = append(names, n.GetName())
		}
	}
	if len(reads) == 0 {
		return names, nil
	}
	state := p.draft.Catalog()
	for producer := range state.Pipelines(p.Namespace) {
		if !producer.OnTrial() || producer.Hidden() || p.owns(catalog.ObjectOf(catalog.ObjectPipeline, producer.Name)) {
			continue
		}
		target, retained := state.PastRevision(producer.UID, producer.Current.Before)
		if !retained {
			continue
		}
		current, err := p.draft.ViewsOfPipeline(ctx, producer)
		restored, otherErr := p.draft.ViewsOfPipeline(ctx, &catalog.Pipeline{Current: target.Revision})
		if err = errors.Join(err, otherErr); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(reads, func(r pipelines.ViewRead) bool { return r.BrokenBy(current, restored) != "" }) {
			names = append(names, producer.Name)
		}
	}
	return names, nil
}
