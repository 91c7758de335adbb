package views

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Held is the result of Hold. Its maps are keyed by UID.
type Held struct {
	// Pipelines are copies whose last checkpoints are the selected ones.
	Pipelines map[string]*catalog.Pipeline
	// Lagging has an error for each member of a group of related pipelines that has no common epoch.
	Lagging map[string]error
}

func newHeld() Held { return Held{map[string]*catalog.Pipeline{}, map[string]error{}} }

// Hold selects consistent checkpoints for pipelines of one namespace, and leases them until life ends. The checkpoints
// reflect the positions of ctx. wait limits the time until related pipelines have a common epoch.
func (s *Service) Hold(ctx, life context.Context, all []*catalog.Pipeline, wait time.Duration) (held Held, err error) {
	switch {
	case len(all) == 0:
		return held, nil
	case s.options.AskLeader != nil && !s.options.Node.Leads():
		return s.holdOnLeader(ctx, life, all, wait)
	case Waits(ctx):
		if all, err = s.catchUp(ctx, all); err != nil {
			return held, err
		}
	}
	return s.holdLocally(ctx, life, all, wait)
}

func (s *Service) holdLocally(ctx, life context.Context, all []*catalog.Pipeline, wait time.Duration) (Held, error) {
	s.lease(life, all)
	groups, err := s.Related(ctx, all)
	errs := make([]error, len(groups))
	var waiting sync.WaitGroup
	for i, group := range groups {
		if len(group) == 1 {
			continue
		}
		waiting.Go(func() {
			if group, errs[i] = s.align(ctx, group, wait); errs[i] == nil {
				groups[i] = group
				s.lease(life, group)
			}
		})
	}
	waiting.Wait()
	held := newHeld()
	if len(all) > 1 && slices.ContainsFunc(all, s.wasReplaced) {
		return held, errRedefined
	}
	for i, group := range groups {
		if errors.Is(errs[i], errRedefined) {
			return held, errs[i]
		}
		for _, p := range group {
			held.Pipelines[p.UID], held.Lagging[p.UID] = p, errs[i]
		}
	}
	return held, err
}

// wasReplaced reports whether a backfill has taken over from a pipeline since it was listed. The readers of its views then follow
// the successor, so they can be ahead of it although they appear unrelated.
func (s *Service) wasReplaced(listed *catalog.Pipeline) bool {
	now, ok := s.options.Node.View().Pipeline(listed.UID)
	return !ok || now.Succeeded
}
