package deploy

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
)

// maxFormerDestinations is how many destinations of removed sinks a graph records. The oldest are dropped first.
const maxFormerDestinations = 100

// recordFormerDestinations records in the graph where earlier revisions have written, so that a sink which is added again
// does not assume an empty destination.
func (p *plan) recordFormerDestinations() {
	from := cmp.Or(p.oldGraph, p.replaced)
	if from == nil || !p.Graph.SQL {
		return
	}
	former, current := slices.Clone(from.FormerDestinations), resultsOf(p.Graph)
	for _, r := range resultsOf(from) {
		remains := slices.ContainsFunc(current, func(now *result) bool { return now.destination == r.destination })
		if r.Kind == sink.Kind && !remains && (p.replaced != nil || p.continuesState()) && !slices.Contains(former, r.storedAs[0]) {
			former = append(former, r.storedAs[0])
		}
	}
	for _, r := range current {
		former = slices.DeleteFunc(former, r.isStoredAs)
	}
	p.Graph.FormerDestinations = former[max(len(former)-maxFormerDestinations, 0):]
}

// keepDifferences leaves the operators of the last backfill in the graph for as long as the file stays the same, or
// they have yet to emit their differences.
func (p *plan) keepDifferences() error {
	if p.oldGraph == nil {
		return nil
	}
	same, pending := p.old != nil && p.old.Current.Spec == p.spec, p.pending
	if p.savepoint != nil {
		same, pending = p.savepoint.Spec == p.spec, backfill.Pending(p.saved)
	}
	if !pending && (!same || p.recompiled) {
		return nil
	}
	for _, d := range backfill.DifferencesOf(p.oldGraph) {
		if _, o, ok := p.Graph.Operator(d.Sink); ok && d.Fits(o) {
			if err := d.Insert(p.Graph); err != nil {
				return err
			}
			continue
		}
		if pending && !p.acceptsLoss {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s has not yet received the result of the last backfill", d.Sink),
				"correct the destination if necessary, and let the pipeline complete a checkpoint before you change the sink's name or columns; to discard the result, add --allow-dropped-state")
		}
		if pending {
			p.droppedDifferences = append(p.droppedDifferences, d.Sink)
		}
	}
	return nil
}
