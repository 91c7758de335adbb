package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// adoptTimers gives a function the numbers under which the previous version's timers are stored. A timer is identified by its
// name. Lost timers are recorded.
func (s *Service) adoptTimers(ctx context.Context, p *plan, o *jobgraph.Operator, was, now *udf.Config) error {
	if now.Broadcast || now.Address != "" {
		return nil // neither has timers
	}
	if err := s.timersLike(ctx, p, o.ID, was, now); err != nil || now.Timers == nil {
		return err
	}
	return physical.Edit(o, func(c *udf.Config) error {
		c.Timers = now.Timers
		return nil
	})
}

func (s *Service) timersLike(ctx context.Context, p *plan, operator string, was, now *udf.Config) error {
	if was.Module == now.Module && was.Function == now.Function {
		now.Timers = was.Timers
		return nil
	}
	f, err := s.function(ctx, now)
	if err != nil {
		return err
	}
	var stored []manifest.Timer
	old, err := s.function(ctx, was)
	switch {
	case err == nil:
		if err := p.inputsInPlace(operator, old, f); err != nil {
			return err
		}
		stored = was.StoredTimers(old)
	case !errors.Is(err, blob.ErrNotFound):
		return err
	case was.Timers == nil && len(f.Timers) < 2:
		return nil // a single timer cannot be reordered
	case was.Timers == nil: // a savepoint can refer to a module that this cluster lacks
		p.lostState = append(p.lostState, &weirv1.StateChange{Operator: operator, State: "timers", Kind: weirv1.StateChange_KIND_DROPPED,
			Was: "set by module " + was.Module + ", which is required to resolve their names; push the module to keep the timers"})
		stored = make([]manifest.Timer, abi.MaxTimers)
	default:
		for _, name := range was.Timers {
			one := manifest.Timer{}
			for _, t := range f.Timers {
				if t.Name == name {
					one = t
				}
			}
			stored = append(stored, one)
		}
	}
	var lost []manifest.Timer
	now.Timers, lost = udf.AdoptTimers(stored, f.Timers)
	for _, t := range lost {
		p.lostState = append(p.lostState, &weirv1.StateChange{Operator: operator, State: t.Name, Kind: weirv1.StateChange_KIND_DROPPED, Was: "timer in " + clockOf(t.Kind)})
	}
	return nil
}

func clockOf(k manifest.TimerKind) string {
	if k == manifest.ProcessingTime {
		return "processing time"
	}
	return "event time"
}

// function returns the function that a configuration names.
func (s *Service) function(ctx context.Context, c *udf.Config) (*manifest.Function, error) {
	m, err := s.Manifest(ctx, c.Module)
	if err != nil {
		return nil, fmt.Errorf("cannot read the manifest of module %s: %w", c.Module, err)
	}
	f := m.Function(c.Function)
	if f == nil {
		return nil, fmt.Errorf("module %s has no function %s", c.Module, c.Function)
	}
	return f, nil
}

// functionOf returns the keyed or table function that an operator runs, or nil if it runs none.
func (s *Service) functionOf(ctx context.Context, o *jobgraph.Operator) (*manifest.Function, error) {
	c := physical.As[udf.Config](o)
	if c == nil {
		return nil, nil //nolint:nilnil // there is none
	}
	return s.function(ctx, c)
}
