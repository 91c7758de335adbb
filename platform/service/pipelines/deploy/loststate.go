package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// allowed rejects a plan that loses state, unless drop accepts that, and one that would misread state.
func (p *planned) allowed(diff *weirv1.DiffPipelineResponse, drop bool) error {
	if !p.continuesState() {
		return nil
	}
	p.warnOfTTLChanges()
	name := p.File.Name.Value
	var lost []string
	for _, c := range diff.GetState() {
		switch {
		case p.elsewhere && c.GetState() == positions:
		case c.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE:
			hint := "keep the old schema; alternatively, rename the state or the operator and discard the old state with --allow-dropped-state"
			if p.IDs[c.GetOperator()] != "" || c.GetLabel() != "" {
				hint = "keep the old schema, or add --allow-dropped-state to discard the state"
			}
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: state %s of operator %s was stored as %s and cannot be read as %s",
				name, c.GetState(), cmp.Or(c.GetLabel(), c.GetOperator()), c.GetWas(), c.GetNow()), "%s", hint)
		case c.GetKind() == weirv1.StateChange_KIND_DROPPED && !drop && !slices.Contains(lost, lostState(c)):
			lost = append(lost, lostState(c))
		}
	}
	if len(lost) == 0 {
		return p.checkResults(drop)
	}
	if len(lost) > maxNamedStates {
		lost = append(lost[:maxNamedStates], "other state")
	}
	empty, way := "", ""
	if len(diff.GetBeginsEmpty()) > 0 {
		empty = ", and " + strings.Join(diff.GetBeginsEmpty(), ", ") + " would omit the input that the pipeline has already read"
	}
	if empty != "" || slices.ContainsFunc(p.outcomes(), func(o outcome) bool { return o.stale }) {
		way = p.rebuildHint() + ", or "
	} else if p.backfillIgnored {
		way = noBackfillNeeded + "; "
	}
	return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s would be lost%s", name, enumerate(lost), empty),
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

// holdsState reports whether a pipeline has any state to lose.
func holdsState(p *catalog.Pipeline) bool {
	return p.Job.Last != nil || p.Job.Base != nil || p.Job.State.Active()
}

// discardState plans a SQL script again, by calling plan, for a user who accepts lost state. State that cannot be read
// is discarded. If the stored rows of a table with a primary key do not suffice, its source starts over, because
// changes alone would never restore the rows that stay the same.
func (s *Service) discardState(ctx context.Context, p *planned, plan func() error) error {
	if !p.continuesState() {
		return nil
	}
	traced := lineage.New(p.Graph, lineage.OfState)
	for _, c := range p.diff().GetState() {
		_, o, planned := p.Graph.Operator(c.GetOperator())
		switch {
		case c.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE && c.GetState() != positions:
			p.discarded = append(p.discarded, c.GetOperator())
		case planned && c.GetKind() == weirv1.StateChange_KIND_NEW && o.Kind == changelognormalize.Kind && !p.elsewhere:
			if from := traced.Upstream(o.ID)[1]; from.Kind == source.Kind {
				p.discarded = append(p.discarded, from.ID)
			}
		}
	}
	if len(p.discarded) == 0 {
		return s.settle(ctx, p)
	}
	warnings := p.Warnings
	err := plan()
	p.Warnings = warnings
	return err
}

const incompleteReason = "updated earlier with --allow-dropped-state or --positions"

// markIncomplete records in the graph which results do not equal their queries, because a later backfill changes them.
func (p *planned) markIncomplete() {
	if p.Graph.PlanVersion == 0 {
		return
	}
	for _, o := range p.outcomes() {
		o.Incomplete = o.previous != nil && o.previous.Incomplete || p.elsewhere || p.accepted && o.maintained && (o.stale || o.startsEmpty && o.fate != added)
	}
}
