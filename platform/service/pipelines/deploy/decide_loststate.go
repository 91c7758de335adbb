package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
)

// checkLosses rejects a plan that loses state or leaves stale results, unless drop accepts that,
// and one that would misread state.
func (c *comparison) checkLosses(drop bool, choice backfillChoice) (warnings, error) {
	if !c.continuesState() {
		return nil, nil
	}
	name := c.name()
	if at := slices.IndexFunc(c.outcomes, c.cannotAddColumns); at >= 0 && !drop {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s", name, c.outcomes[at]), "%s", c.rebuildHint(choice))
	}
	var lost []string
	for _, change := range c.states {
		switch {
		case c.resetsPositions() && change.GetState() == positions:
		case change.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE:
			hint := "keep the old schema; alternatively, rename the state or the operator and discard the old state with --allow-dropped-state"
			if c.IDs[change.GetOperator()] != "" || change.GetLabel() != "" {
				hint = "keep the old schema, or add --allow-dropped-state to discard the state"
			}
			return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: state %s of operator %s was stored as %s and cannot be read as %s",
				name, change.GetState(), cmp.Or(change.GetLabel(), change.GetOperator()), change.GetWas(), change.GetNow()), "%s", hint)
		case change.GetKind() == weirv1.StateChange_KIND_DROPPED && !drop && !slices.Contains(lost, lostState(change)):
			lost = append(lost, lostState(change))
		}
	}
	if len(lost) == 0 {
		found, err := c.checkResults(drop, choice)
		return append(c.ttlWarnings(), found...), err
	}
	if len(lost) > maxNamedStates {
		lost = append(lost[:maxNamedStates], "other state")
	}
	if faults := migrate.Faults(c.oldGraph); faults != nil {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s would be lost, because %w", name, enumerate(lost), faults), "%s", migrate.FaultHint(name))
	}
	empty, way := "", ""
	if names := c.startingEmpty(); len(names) > 0 {
		empty = ", and " + strings.Join(names, ", ") + " would omit the input that the pipeline has already read"
	}
	if empty != "" || slices.ContainsFunc(c.outcomes, func(o outcome) bool { return o.stale }) {
		way = c.rebuildHint(choice) + ", or "
	} else if choice.ignored {
		way = noBackfillNeeded + "; "
	}
	return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s would be lost%s", name, enumerate(lost), empty),
		"%sadd --allow-dropped-state to discard the state; weir pipeline diff FILE shows all changes", way)
}

func enumerate(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// maxNamedStates is the number of lost states that an error message names.
const maxNamedStates = 3

func lostState(c *weirv1.StateChange) string {
	switch {
	case c.GetLabel() == "":
		return fmt.Sprintf("state %s of operator %s (%s)", c.GetState(), c.GetOperator(), c.GetWas())
	case c.GetState() == positions:
		return "the offsets of " + c.GetLabel()
	}
	return "the state of " + c.GetLabel()
}

// discardState plans a SQL script again for a user who accepts lost state. State that cannot be read is discarded. If the
// stored rows of a table with a primary key do not suffice, its source starts over, because changes alone would never
// restore the rows that stay the same.
func (s *Service) discardState(ctx context.Context, c *comparison) (*comparison, error) {
	if !c.continuesState() {
		return c, nil
	}
	options, traced := c.planOptions, lineage.New(c.Graph, lineage.OfState)
	for _, change := range c.states {
		_, o, planned := c.Graph.Operator(change.GetOperator())
		switch {
		case change.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE && change.GetState() != positions:
			options.discarded = append(options.discarded, change.GetOperator())
		case planned && change.GetKind() == weirv1.StateChange_KIND_NEW && registry.FactsOf(o).StoresTable && !c.resetsPositions():
			upstream := traced.Upstream(o.ID)[1:]
			if registry.FactsOf(upstream[0]).Projection && len(upstream) == 2 { // the table stores only some columns
				upstream = upstream[1:]
			}
			if from := upstream[0]; from.Kind == source.Kind {
				options.discarded = append(options.discarded, from.ID)
			}
		}
	}
	if len(options.discarded) == 0 {
		return c, nil
	}
	return s.planAndCompare(ctx, c.definition, options)
}

const incompleteReason = "updated earlier with --allow-dropped-state or --positions, or without a backfill"

// ttlWarnings returns one warning for all operators whose state is kept with another TTL.
func (p *plan) ttlWarnings() (found warnings) {
	if p.oldGraph == nil {
		return nil
	}
	var names []string
	for _, o := range p.Graph.Operators() {
		if ttlChanges(p.oldGraph, o) {
			names = append(names, cmp.Or(planner.Label(o), o.ID))
		}
	}
	if len(names) > maxNamedStates {
		names = append(names[:maxNamedStates], "other operators")
	}
	if len(names) > 0 {
		found.add("to apply the TTL to all state, rebuild the pipeline, for example with --backfill",
			"the changed TTL of %s applies to an existing entry only after its next update; until then, the entry keeps its previous expiry time, or none", enumerate(names))
	}
	return found
}
