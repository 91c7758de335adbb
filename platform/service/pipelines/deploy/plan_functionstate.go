package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// namedState is a state of an operator.
type namedState struct{ operator, state string }

// adoptFunctionState gives the planned states of functions the schemas with which they are already stored. A field is
// identified by its name, wherever an edit has moved it. Ambiguous changes are recorded for the comparison.
func (s *Service) adoptFunctionState(ctx context.Context, p *plan) error {
	p.unreadable = map[namedState]string{}
	for o, now := range physical.Nodes[udf.Config](p.Graph) {
		var old *jobgraph.Operator
		if p.oldGraph != nil {
			_, old, _ = p.oldGraph.Operator(o.ID)
		}
		if old != nil && physical.Is[udf.Config](old) {
			was, err := physical.Load[udf.Config](old)
			if err != nil {
				return err
			}
			if err := s.adoptTimers(ctx, p, o, was, now); err != nil {
				return err
			}
			if err := s.checkWorkflow(ctx, p, o.ID, was, now); err != nil {
				return err
			}
		}
		if len(o.State) == 0 {
			continue
		}
		states, err := s.statesOf(ctx, o, now)
		if err != nil {
			return err
		}
		for k := range states {
			own := &states[k]
			if o.State[k].Value = own.Value; old == nil || own.Row() == nil {
				continue
			}
			if err := adoptState(old, &o.State[k], own); err != nil {
				p.unreadable[namedState{o.ID, own.Name}] = drifted(err)
			}
		}
	}
	return nil
}

// adoptState adopts the schema of the stored state with the same name.
func adoptState(old *jobgraph.Operator, now *jobgraph.State, own *manifest.State) error {
	for i := range old.State {
		was := &old.State[i]
		if was.Name != now.Name || was.Codec != now.Codec || was.Kind != now.Kind || was.Value == now.Value {
			continue
		}
		stored, err := row.Parse(was.Value)
		if err != nil {
			return fmt.Errorf("cannot read the stored schema of state %s: %w", was.Name, err)
		}
		shape, err := row.Adopt(stored, own.Row(), own.Placed)
		if err != nil {
			return err
		}
		now.Value = shape.String()
		break
	}
	return nil
}

// drifted explains why one schema cannot be read as another, for a message that shows both.
func drifted(err error) string {
	var drift *row.DriftError
	if errors.As(err, &drift) {
		return drift.Reason + ": " + drift.Hint
	}
	return err.Error()
}

// statesOf returns the states of the function that an operator runs.
func (s *Service) statesOf(ctx context.Context, o *jobgraph.Operator, c *udf.Config) ([]manifest.State, error) {
	f, err := s.function(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("operator %s: %w", o.ID, err)
	}
	if states := c.States(f); len(states) == len(o.State) || len(states)+len(udf.AwaitStates(f)) == len(o.State) {
		return states, nil
	}
	return nil, fmt.Errorf("operator %s: module %s has no function %s that declares the same state as the operator", o.ID, c.Module, c.Function)
}
