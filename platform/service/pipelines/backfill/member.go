package backfill

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The members of a change set take the steps of a cutover in lockstep, so that no original pauses while another backfill is far
// behind, and no backfill stops while another still reads its views.

// Phase is how far a member of a change set has come.
type Phase int

// The phases, in order.
const (
	Reading Phase = iota // it is behind the original
	Near                 // the original can pause
	Arrived              // it has the positions of the paused original, and can pause too
	Ready                // it can take over
)

// waitingRound is how often a member that waits for the others follows its original. Each round restarts it.
const waitingRound = 3 * time.Second

// Standing is the result of Advance.
type Standing struct {
	Phase    Phase
	WaitsFor string
	TakeOver *catalog.TakeOver // set in the phase Ready
}

// gate holds a member in a phase, and records the phase that it has reached.
type gate struct {
	Standing
	until Phase
}

// passes reports whether a backfill may leave a phase. It is true for a nil gate.
func (g *gate) passes(phase Phase) bool {
	if g == nil {
		return true
	}
	g.Phase = phase
	return g.until > phase
}

// Advance takes the next step of a member, unless that would leave the phase until.
func (s *Service) Advance(ctx context.Context, p *catalog.Pipeline, until Phase) (_ Standing, err error) {
	g := &gate{until: until}
	if old, ok := s.Catalog().Pipeline(p.Succeeds.UID); ok {
		g.WaitsFor, err = s.handOver(ctx, p, old, g)
		return g.Standing, err
	}
	staging, err := s.StoredGraph(ctx, p.Current.Graph)
	if err != nil {
		return g.Standing, err
	}
	if state, id, err := s.arrival(ctx, p, staging); err != nil || state == connector.BeforeHold {
		return Standing{WaitsFor: "source " + id + " has not caught up"}, err
	}
	return Standing{Phase: Ready, TakeOver: &catalog.TakeOver{UID: p.UID}}, nil
}

// Overdue reports whether the original of a member has paused for too long.
func (s *Service) Overdue(p *catalog.Pipeline) bool {
	return p.Succeeds.Halted != 0 && s.since(p.Succeeds.Halted) > haltLimit
}

// Abandon resumes a member and its original, so that their cutover starts over.
func (s *Service) Abandon(ctx context.Context, p *catalog.Pipeline) error {
	if p.Succeeds.Halted == 0 {
		return nil
	}
	if _, err := s.Options.Node.Propose(ctx, &catalog.SetDesired{At: s.Now(), UID: p.UID, Desired: catalog.DesiredRunning}); err != nil {
		return err
	}
	return s.halt(ctx, p, true)
}

// StageNew returns the staging graph of a new pipeline without sinks. Its sources report when they have read their backlog.
func StageNew(g *jobgraph.Graph) (*StagingGraph, error) {
	staging, err := g.Clone()
	if err != nil {
		return nil, err
	}
	for _, o := range staging.Operators() {
		if o.Kind == source.Kind {
			if err := stageSource(o, ""); err != nil {
				return nil, fmt.Errorf("source %s: %w", o.ID, err)
			}
		}
	}
	return holdAt(staging, &Progress{})
}
