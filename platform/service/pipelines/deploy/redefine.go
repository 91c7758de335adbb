package deploy

import (
	"context"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Matches reports whether a pipeline already computes what a script defines. The stored script can differ in the parts of its
// copied definitions that the job graph does not use.
func (s *Service) Matches(ctx context.Context, namespace, text string) (bool, error) {
	ctx, script, err := s.parseUnpushed(ctx, namespace, text, nil)
	if err != nil {
		return false, err
	}
	p, err := s.planScript(ctx, namespace, script)
	if err != nil || p.old == nil {
		return false, err
	}
	if p.freshness != p.old.Current.Freshness {
		return false, nil
	}
	if p.sameDefinition() {
		return true, nil
	}
	c, err := s.compare(ctx, p)
	if err != nil {
		return false, err
	}
	return c.sameComputation(), nil
}

// sameComputation reports whether the plan runs the same code and operators as its pipeline, and has the same results.
func (c *comparison) sameComputation() bool {
	continues := !slices.ContainsFunc(c.outcomes, func(o outcome) bool {
		return o.fate != continued || o.startsEmpty || c.watermarkChanges(o.result) || o.changesServer()
	})
	return slices.Equal(c.old.Current.Modules, c.modules) && (c.final.digest == c.old.Current.Graph || continues && len(graphLines(c.oldGraph, c.Graph)) == 0)
}

// Redefine applies a changed script, with a backfill if any result requires one.
func (s *Service) Redefine(ctx context.Context, r *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
	script, err := s.parseAndPush(ctx, r.GetNamespace(), r.GetFile())
	if err != nil {
		return nil, err
	}
	d, err := s.resolve(ctx, r.GetNamespace(), script, "", replanning{})
	if err != nil {
		return nil, err
	}
	if d.old != nil && !r.GetBackfill() {
		c, err := s.planAndCompare(ctx, d, planOptions{})
		if err != nil {
			return nil, err
		}
		r.Backfill = len(c.rebuilt()) > 0
	}
	return s.applyScript(ctx, r, script)
}

// AwaitDifferences waits for a limited time until the sinks of a completed backfill have been corrected.
func (s *Service) AwaitDifferences(ctx context.Context, p *catalog.Pipeline) error {
	_, err := s.backfill.AwaitCompletion(ctx, p.Namespace, p.Name)
	return err
}
