package deploy

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/sink"
)

// maxFormerDestinations is how many destinations of removed sinks a graph records. The oldest are dropped first.
const maxFormerDestinations = 100

// recordFormerDestinations records in the graph where earlier revisions have written, so that a sink which is added again
// does not assume an empty destination. Plan version 1 keeps the graph format of its release.
func (p *planned) recordFormerDestinations() {
	from := cmp.Or(p.oldGraph, p.replaced)
	if from == nil || p.Graph.PlanVersion == 0 {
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

// prepareLeftovers handles the rows of a removed sink, which no query reproduces. A topic is rebuilt without them, and done is
// then set. Any other destination keeps them, which the user must accept.
func (s *Service) prepareLeftovers(ctx context.Context, p *planned, b *rebuild, o outcome) (done bool, err error) {
	if o.topic() != "" {
		readers, err := s.renewTopic(ctx, p, b, o)
		if !errors.As(err, new(*obstacle)) {
			return true, cmp.Or(err, b.reportConsumers(o, readers, "receive no corrections and keep the rows of the removed sink"))
		}
	}
	if !b.acceptsLoss {
		return false, &obstacle{o.String(), emptyDestinationHint}
	}
	b.warn("", "%s", o)
	return false, nil
}
