package changesets

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/service/pipelines/deploy"
)

// checkMovedSinks lists a loss for each destination that one pipeline stops writing and another one starts to write. Offsets and
// earlier output do not move with a sink.
func (p *plan) checkMovedSinks(ctx context.Context) error {
	if p.command != nil { // only its own sinks can change
		return nil
	}
	left, gained := map[string]*node{}, map[*node]map[string]deploy.Destination{}
	for n := range p.changes() {
		if !n.isPipeline() || n.GetOutcome() == refused {
			continue
		}
		next, _ := p.draft.Catalog().PipelineNamed(p.Namespace, n.GetName())
		after, err := p.draft.DestinationsOf(ctx, next)
		if err != nil {
			return err
		}
		before, _ := p.Deploy.DestinationsOf(ctx, n.existing) // a damaged job graph must not prevent a drop
		for location := range before {
			if _, stays := after[location]; !stays && n.existing.Job.Last != nil {
				left[location] = n
			}
			delete(after, location)
		}
		gained[n] = after
	}
	for n, destinations := range gained {
		for _, location := range slices.Sorted(maps.Keys(destinations)) {
			d, risk := destinations[location], "rows can be duplicated or skipped"
			if d.Maintained {
				risk = "the earlier rows stay even if the query does not produce them"
			}
			if from := left[location]; from != nil {
				n.Losses = append(n.Losses, fmt.Sprintf("%s takes over a destination from pipeline %s without its progress, so %s", d.Sink, from.GetName(), risk))
			}
		}
	}
	return nil
}
