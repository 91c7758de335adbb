package deploy

import (
	"context"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// decision is the result of the decide stage: a change that may be committed.
type decision struct {
	*comparison // of the plan to commit, which can differ from the first one in the state that it uses
	changes     *weirv1.DiffPipelineResponse
	warnings    warnings
	start       catalog.StartFrom
	inherited   bool // see inheritsRows
	// backfill is set if the plan runs as a second pipeline, which then replaces the existing one.
	backfill *rebuild
}

// decide chooses between an update in place and a backfill. It rejects a request that would lose state or leave stale
// results without the user's consent.
func (s *Service) decide(ctx context.Context, c *comparison, r *weirv1.ApplyPipelineRequest) (*decision, error) {
	found, err := s.checkSubscriptions(ctx, c.plan)
	if err != nil {
		return nil, fmt.Errorf("apply pipeline: %w", err)
	}
	if err := c.checkSourceModes(ctx, s.Options.Blobs); err != nil {
		return nil, err
	}
	if err := s.checkPendingRows(ctx, c.plan); err != nil {
		return nil, err
	}
	if !r.GetAllowDuplicates() {
		if err := s.checkTwin(ctx, c.plan); err != nil {
			return nil, err
		}
		if err := s.checkPredecessor(ctx, c.plan); err != nil {
			return nil, err
		}
	}
	if !r.GetBackfill() {
		found = append(found, c.stricterSourceWarnings()...)
	}
	choice, err := s.chooseBackfill(ctx, c, r)
	if err != nil {
		return nil, err
	}
	if found = append(found, choice.warnings...); choice.rebuild != nil {
		if stale := choice.rebuild.staleReaders; len(stale) > 0 && !r.GetCascade() {
			return nil, problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot backfill pipeline %s: %s would keep the results of the old records", c.name(), enumerate(stale)),
				"add --cascade (in SQL, CASCADE before AS), and afterward apply the file of each reader with --backfill")
		}
		return s.decideBackfill(ctx, choice, found)
	}
	start, ofStart, err := s.startFrom(ctx, c.plan, r.GetAllowDuplicates())
	if err != nil {
		return nil, err
	}
	d, err := s.decideUpdate(ctx, c, choice, slices.Concat(found, ofStart)...)
	if err != nil {
		return nil, err
	}
	d.start, d.warnings = start, append(d.warnings, d.sealedSourceWarnings()...)
	d.inherited, err = s.inheritsRows(ctx, c.plan)
	return d, err
}

// decideUpdate decides on an update in place. A rejection uses choice to explain whether a backfill would help.
func (s *Service) decideUpdate(ctx context.Context, c *comparison, choice backfillChoice, found ...pipelinespec.Problem) (_ *decision, err error) {
	if c.acceptsLoss {
		if c, err = s.discardState(ctx, c); err != nil {
			return nil, err
		}
	}
	losses, err := c.checkLosses(c.acceptsLoss, choice)
	if err != nil {
		return nil, err
	}
	return &decision{comparison: c, changes: c.diff(), warnings: slices.Concat(c.planWarnings(), found, losses)}, nil
}

// decideBackfill plans the same definition without state.
func (s *Service) decideBackfill(ctx context.Context, choice backfillChoice, found warnings) (*decision, error) {
	b := choice.rebuild
	unwritable, err := s.checkDestinations(ctx, b.comparison)
	if err != nil {
		return nil, err
	}
	successor, err := s.planAndCompare(ctx, b.fromScratch(), b.planOptions)
	if err != nil {
		return nil, err
	}
	d := &decision{comparison: successor, changes: b.diff(), warnings: slices.Concat(b.planWarnings(), found, b.warnings, unwritable), backfill: b}
	if d.changes.StartsEmpty = choice.results; !b.explicit {
		d.changes.Backfills = choice.results
	}
	return d, nil
}

// planWarnings returns the warnings that apply however the plan is committed.
func (c *comparison) planWarnings() warnings {
	found := warnings(slices.Clone(c.Warnings))
	for _, o := range c.outcomes {
		if o.previous != nil && slices.Contains(c.droppedDifferences, o.previous.ID) {
			found.add("run the query as a new pipeline that writes to an empty destination",
				"%s has not received the result of the last backfill, so its destination can have stale or missing rows", o.name)
		}
	}
	return found
}
