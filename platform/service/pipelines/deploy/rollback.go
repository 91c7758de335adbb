package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Rollback applies an earlier revision with its original modules. State is carried over as in an
// apply, and results that would not equal their query are backfilled.
func (s *Service) Rollback(ctx context.Context, r *weirv1.RollbackPipelineRequest) (*weirv1.RollbackPipelineResponse, error) {
	return replanned(func() (*weirv1.RollbackPipelineResponse, error) { return s.rollback(ctx, r) })
}

func (s *Service) rollback(ctx context.Context, r *weirv1.RollbackPipelineRequest) (*weirv1.RollbackPipelineResponse, error) {
	old, err := s.Find("roll back", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	if next, ok := s.Catalog().Successor(old); ok || old.Hidden() {
		name := old.Name
		if ok {
			name = next.Name
		}
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot roll back pipeline %s: a backfill is in progress", old.Name), "run weir pipeline status %s to see the progress of the backfill", name)
	}
	to, err := earlier(s.Catalog(), old, r.GetRevision())
	if err != nil {
		return nil, err
	}
	c, err := s.planRollback(ctx, old, &to.Revision, r.GetAllowDroppedState())
	if err != nil {
		return nil, fmt.Errorf("cannot roll back pipeline %s to revision %d: %w", old.Name, to.Number(), err)
	}
	d, err := s.decideRollback(ctx, c, r)
	if err != nil {
		if hint, ok := problem.HintOf(err); ok { // it can refer to the file
			err = problem.Hint(err, "%s (to get the file, run weir pipeline revisions %s --file %d > FILE)", hint, old.Name, to.Number())
		}
		return nil, err
	}
	result, err := s.commit(ctx, d, catalog.ApplyPipeline{Again: to.Number()}, r.GetCascade())
	if err != nil {
		return nil, err
	}
	now, err := s.describeCommitted(result.UID, "roll back", old.Name)
	if err != nil {
		return nil, err
	}
	return &weirv1.RollbackPipelineResponse{Pipeline: now, Revision: to.Number(), Unchanged: result.Unchanged, Diff: d.changes, Warnings: result.Warnings}, nil
}

// decideRollback prefers an update in place. It chooses a backfill by itself only if that loses nothing.
func (s *Service) decideRollback(ctx context.Context, c *comparison, r *weirv1.RollbackPipelineRequest) (*decision, error) {
	if err := s.checkPendingRows(ctx, c.plan); err != nil {
		return nil, err
	}
	if err := s.checkInputViews(ctx, c); err != nil {
		return nil, err
	}
	if !r.GetBackfill() {
		if d, err := s.decideUpdate(ctx, c, backfillChoice{}); !isRefusal(err) || r.GetAllowDroppedState() || len(c.rebuilt()) == 0 {
			return d, err
		}
	}
	ctx = WithModuleVersions(ctx, pipelines.ModuleVersions(s.Catalog(), c.namespace, c.retained.Modules))
	definition, err := s.resolve(ctx, c.namespace, c.script, "", replanning{replan: true, backfill: true})
	if err != nil {
		return nil, err
	}
	definition.pending = c.pending
	if c, err = s.planAndCompare(ctx, definition, planOptions{acceptsLoss: r.GetAllowDroppedState()}); err != nil {
		return nil, err
	}
	d, err := s.decide(ctx, c, &weirv1.ApplyPipelineRequest{Backfill: true, AllowDroppedState: r.GetAllowDroppedState(), Cascade: r.GetCascade()})
	if err != nil || r.GetBackfill() {
		return d, err
	}
	if losses := s.backfillLosses(ctx, d); len(losses) > 0 {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot roll back pipeline %s: its results require a backfill, but %s", c.name(), losses[0]), "add --backfill to accept this")
	}
	return d, nil
}

// checkInputViews rejects a revision that would start to read a view that has been dropped or renamed since.
func (s *Service) checkInputViews(ctx context.Context, c *comparison) error {
	reads, err := pipelines.ViewReadsOf(c.Graph)
	if err != nil || len(reads) == 0 {
		return err
	}
	current, err := pipelines.ViewReadsOf(c.oldGraph)
	views, unlisted := s.Views(ctx, c.namespace)
	if err = errors.Join(err, unlisted); err != nil {
		return err
	}
	existing := append(pipelines.ViewObjects(views), pipelines.ReadObjects(current)...)
	for i, o := range pipelines.ReadObjects(reads) {
		if !slices.Contains(existing, o) {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot roll back pipeline %s: that revision reads view %s, which no longer exists", c.name(), reads[i].View),
				"create the view first, or edit the file")
		}
	}
	return nil
}

// earlier finds the revision to roll back to. 0 selects the last one before the current revision that was not itself rolled back.
func earlier(state *catalog.State, p *catalog.Pipeline, number uint64) (*catalog.PastRevision, error) {
	var migrated uint64 // the revision that a migration has replaced with the current one
	for _, k := range slices.Backward(pastRevisions(state, p)) {
		if p.Current.Covers(k.Number()) && k.By == migrationAuthor {
			migrated = k.Number() - 1
		} else if number == 0 && migrated != 0 && k.Number() <= migrated {
			migrated = 0
			continue
		}
		if number == k.Number() && k.Revision.Canary != 0 && !p.Current.Covers(number) {
			return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot roll back pipeline %s: revision %d was a canary that processed only %s of the keys", p.Name, number, pipelines.ShareText(k.Revision.Canary)),
				"weir pipeline revisions %s --file %d prints its file; apply that file, with or without --canary", p.Name, number)
		}
		if number == k.Number() || number == 0 && k.Failed == nil && !p.Current.Covers(k.Number()) && k.Revision.Canary == 0 {
			return k, nil
		}
	}
	if number == 0 {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "cannot roll back pipeline %s: no earlier revision is retained", p.Name),
			"apply the earlier file: weir pipeline apply FILE")
	}
	return nil, notKept("roll back", p, number)
}

// planRollback plans an earlier revision again, with its modules and its parallelism.
func (s *Service) planRollback(ctx context.Context, old *catalog.Pipeline, rev *catalog.Revision, acceptsLoss bool) (*comparison, error) {
	d, err := s.resolveRevision(ctx, old, rev)
	if err != nil {
		return nil, err
	}
	c, err := s.planAgain(ctx, d, acceptsLoss)
	if err != nil {
		return nil, err
	}
	return c, c.checkTopics(s.Catalog())
}

// planAgain plans a retained revision with the parallelism at which it has run.
func (s *Service) planAgain(ctx context.Context, d *definition, acceptsLoss bool) (*comparison, error) {
	d, err := s.afterBackfill(ctx, d)
	if err != nil {
		return nil, err
	}
	options := planOptions{acceptsLoss: acceptsLoss, ownSlots: d.retained.FileSlots}
	if d.compiled.Follows != (pipelinespec.Range{}) {
		d = d.with(d.compiled.At(widthOf(d.old)))
	} else {
		var graphIDs map[string]string
		if then, err := s.place(ctx, d.asItRan(), planOptions{}); err == nil { // otherwise, the plan below reports the cause
			graphIDs = then.IDs
		}
		if options.scale, _, err = scaleTo(d.compiled, graphIDs, d.same, 0, ""); err != nil {
			return nil, err
		}
		inheritWidths(d.compiled, options.scale)
	}
	return s.planAndCompare(ctx, d, options)
}
