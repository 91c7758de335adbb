package deploy

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The cutover aligns only source positions and the watermarks of built-in operators. It neither waits for the other work
// that an operator has pending, nor knows which of it the original pipeline has completed.

// pendingWork is what an operator can wait for, after it has received a row.
type pendingWork struct {
	requests bool // to a model or an endpoint
	timers   bool
}

func (s *Service) pendingWorkOf(ctx context.Context, o *jobgraph.Operator) (pendingWork, error) {
	f, err := s.functionOf(ctx, o)
	if f != nil {
		return pendingWork{requests: len(f.Endpoints) > 0, timers: len(f.Timers) > 0}, nil
	}
	facts := registry.FactsOf(o)
	return pendingWork{requests: facts.Requests, timers: facts.Timers}, err
}

// checkPendingWork returns an *obstacle if the new or the previous query of a result has pending work that affects it.
// Requests affect every result, and timers affect an existing append-only sink.
func (s *Service) checkPendingWork(ctx context.Context, b *rebuild, o outcome) error {
	var timers string
	for _, r := range []*result{o.result, o.previous} {
		if r == nil {
			continue
		}
		if slices.Contains(r.dependencies(), registry.ProcessingTime) {
			timers = registry.ProcessingTime
		}
		for _, u := range r.upstream {
			switch work, err := s.pendingWorkOf(ctx, u); {
			case err != nil:
				return err
			case work.requests:
				b.keepsStaleRows = b.keepsStaleRows || o.continuesDestination()
				return b.requireConsent(o.name + " could miss or repeat rows: the cutover does not wait for the requests of " + planner.Title(u))
			case work.timers:
				timers = "the timers of " + planner.Title(u)
			}
		}
	}
	if timers == "" || !o.appendOnly() || o.previous == nil {
		return nil
	}
	return b.reportGap(o, "could miss or repeat rows at the cutover: it depends on "+timers)
}
