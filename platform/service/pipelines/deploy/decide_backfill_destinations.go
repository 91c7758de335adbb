package deploy

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
)

// checkMovedSink handles a keyed or changelog sink with another destination, which could be the same table under a new name. It
// returns an *obstacle if that table contains rows.
func (s *Service) checkMovedSink(ctx context.Context, b *rebuild, o outcome, before []*result) error {
	sameName := func(old *result) bool { return old.name == o.name }
	sameDestination := func(old *result) bool { return old.destination == o.destination }
	if !o.maintained || o.topic() != "" || !slices.ContainsFunc(before, sameName) || slices.ContainsFunc(before, sameDestination) {
		return nil
	}
	if !b.preview && s.Options.Connects && s.Options.HasRows != nil && s.Options.HasRows(ctx, b.namespace, o.Operator) {
		b.keepsStaleRows = true
		return b.requireConsent(o.name + " has a new destination that already contains rows, which stay even if the query does not produce them")
	}
	b.warnings.add("use an empty destination; if you only renamed the previous destination, it can keep stale rows",
		"%s has a new destination, and the backfill does not delete any rows that are already there", o.name)
	return nil
}

// checkDestinations rejects a backfill whose new or changed sinks cannot write. A backfill opens its sinks only after the
// cutover, so it would replace a working pipeline with a failed one.
func (s *Service) checkDestinations(ctx context.Context, c *comparison) (found warnings, err error) {
	if !s.Options.Connects || s.Options.CheckDestination == nil {
		return nil, nil
	}
	for _, o := range c.outcomes {
		if o.Kind != sink.Kind || o.previous != nil && slices.Equal(o.Config, o.previous.Config) && slices.Equal(o.Inputs, o.previous.Inputs) {
			continue
		}
		switch err := s.Options.CheckDestination(ctx, c.namespace, o.Operator); {
		case err == nil:
		case c.acceptsLoss:
			found.add("correct the destination before the cutover", "%s cannot write to its destination: %v", o.name, err)
		default:
			return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot backfill pipeline %s, because %s cannot write to its destination: %v", c.old.Name, o.name, err),
				"correct the destination or the sink, and apply the file again")
		}
	}
	return found, nil
}

// awaitsDifference reports whether a sink of the running pipeline has yet to receive the result of its last backfill.
func (p *plan) awaitsDifference(sinkID string) bool {
	return p.pending && slices.ContainsFunc(backfill.DifferencesOf(p.oldGraph), func(d backfill.Difference) bool { return d.Sink == sinkID })
}
