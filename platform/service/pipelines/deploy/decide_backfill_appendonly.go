package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A backfill discards the output for an append-only sink until the cutover. That is correct only if the original
// pipeline has written the corresponding rows.

// appendOnly reports whether a result is a sink that stores rows and cannot be corrected.
func (r *result) appendOnly() bool {
	return r.Kind == sink.Kind && !r.maintained && lineage.ConnectorOf(r.Operator).Options != nil
}

// retimed reports whether an append-only sink receives its rows at other watermarks than before.
func (o outcome) retimed() bool {
	return o.fate == changed && o.appendOnly() && o.previous.appendOnly() && !slices.Equal(o.timing, o.previous.timing)
}

// prepareAppendOnly defers the new sources of append-only sinks until after the cutover. It returns an *obstacle if such
// a sink could miss or repeat rows.
func (b *rebuild) prepareAppendOnly() error {
	var sinks []outcome
	fresh := map[string]bool{} // the sources of those sinks that start from their start position
	for _, o := range b.outcomes {
		if !o.appendOnly() || b.Topics[o.ID] != "" && b.renewed[o.topic()] == nil { // the backfill writes a new topic directly
			continue
		}
		sinks = append(sinks, o)
		for _, u := range o.upstream {
			if u.Kind == source.Kind && b.startsOver(o, u) {
				fresh[u.ID] = true
			}
		}
	}
	isFresh := func(id string) bool { return fresh[id] }
	required := whyNotDeferred(b.Graph, b.outcomes, isFresh)
	for _, o := range sinks {
		var problem string
		switch i := slices.IndexFunc(o.upstream, func(u *jobgraph.Operator) bool { return fresh[u.ID] }); {
		case o.retimed():
			problem = "could miss or repeat rows at the cutover: its windows, time-based operators or their inputs have changed"
		case b.recoversRows(b.failed, o):
			problem = "would not receive the rows that became dead letters and that the new query may accept"
		case b.rereadSource(o) != "":
			problem = fmt.Sprintf("could repeat the existing rows of source %s: its topics or its path have changed, so it starts over", b.sourceName(b.rereadSource(o)))
		case i >= 0 && required == "" && !b.startsOver(o, o.upstream[i]):
			problem = fmt.Sprintf("would repeat the existing rows of source %s: another sink has to receive them", b.sourceName(o.upstream[i].ID))
		case i >= 0 && required != "" && b.startsOver(o, o.upstream[i]):
			problem = fmt.Sprintf("would miss the output for the existing rows of the new source %s: %s", b.sourceName(o.upstream[i].ID), required)
		default:
			continue
		}
		if err := b.reportGap(o, problem); err != nil {
			return err
		}
	}
	if required != "" {
		return nil
	}
	for id := range fresh {
		b.Sources[b.sourceName(id)] = backfill.Deferred
	}
	for _, o := range b.outcomes {
		if i := slices.IndexFunc(o.input.Sources, isFresh); i >= 0 && o.maintained {
			b.warnings.add("", "%s receives the rows of source %s only after the cutover, because an append-only sink also reads that source", o.name, b.sourceName(o.input.Sources[i]))
		}
	}
	return nil
}

// keepMark keeps an append-only sink marked as incomplete, because a backfill starts new counts but appends no past rows.
func (s *Service) keepMark(ctx context.Context, b *rebuild, o outcome) {
	continues := o.previous != nil && o.previous.destination == o.destination && b.Topics[o.ID] == ""
	if continues && o.appendOnly() && s.completeness.LacksInput(ctx, b.old, o.previous.ID) {
		b.incomplete = append(b.incomplete, o.name)
	}
}

// startsOver reports whether an append-only sink has to receive the existing rows of a source. That is the case for a new
// table, even if the original pipeline reads the same data through another one, unless it replaces that table.
func (p *plan) startsOver(o outcome, from *jobgraph.Operator) bool {
	location := lineage.ConnectorOf(from).Location()
	sourcesAt := func(operators []*jobgraph.Operator) (ids []string) {
		for _, u := range operators {
			if u.Kind == source.Kind && lineage.ConnectorOf(u).Location() == location {
				ids = append(ids, u.ID)
			}
		}
		return ids
	}
	var before []*jobgraph.Operator
	for _, u := range p.oldGraph.Operators() {
		before = append(before, u)
	}
	replaces := o.previous != nil && !containsAll(sourcesAt(o.upstream), sourcesAt(o.previous.upstream))
	return !replaces && !slices.Contains(sourcesAt(before), from.ID)
}

// reportGap requires consent to a problem of an append-only sink, unless its topic is rebuilt.
func (b *rebuild) reportGap(o outcome, problem string) error {
	if b.Topics[o.ID] == "" {
		return b.requireConsent("the append-only " + o.name + " " + problem)
	}
	b.warnings.add("new consumers read the complete result", "an existing consumer of %s %s", o.name, problem)
	return nil
}

// whyNotDeferred explains why a backfill has to read the fresh sources before the cutover, or returns an empty string.
// If it deferred them, a join would wait for them, or an append-only sink would receive earlier rows of other sources.
func whyNotDeferred(g *jobgraph.Graph, all []outcome, isFresh func(id string) bool) string {
	t := lineage.New(g, lineage.OfResults)
	for _, o := range all {
		for _, u := range o.upstream[1:] {
			sources := t.Output(u.ID).Sources
			combines := len(u.Upstream) > 1 && !registry.FactsOf(u).MergesInputs || o.appendOnly() && len(u.State) > 0
			switch {
			case !slices.ContainsFunc(sources, isFresh):
			case sourcebound.IsCDC(u):
				return "the backfill has to read the snapshot of source " + u.ID
			case combines && slices.ContainsFunc(sources, func(id string) bool { return !isFresh(id) }):
				return "the query of " + o.name + " combines a new source with the history of another one"
			}
		}
	}
	return ""
}

// rereadSource returns the ID of a source that starts over, although a sink has received some of its records through a
// source with other topics or another path. It returns an empty string if there is none.
func (p *plan) rereadSource(o outcome) string {
	if o.previous == nil {
		return ""
	}
	for _, from := range o.upstream[1:] {
		if from.Kind == source.Kind && p.startsOver(o, from) && slices.ContainsFunc(o.previous.upstream[1:], func(old *jobgraph.Operator) bool {
			return !slices.Contains(o.input.Sources, old.ID) && mayOverlap(lineage.ConnectorOf(old), lineage.ConnectorOf(from))
		}) {
			return from.ID
		}
	}
	return ""
}

// mayOverlap reports whether two sources can select some of the same records.
func mayOverlap(a, b lineage.Connector) bool {
	overlaps := a.SourceCapabilities().Overlaps
	return a.Kind == b.Kind && overlaps != nil && overlaps(a.Settings(), b.Settings())
}
