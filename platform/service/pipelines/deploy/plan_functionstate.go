package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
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
			} else if p.retained == nil && p.savepoint == nil { // a rollback removes only what its revision has added
				p.noteRemovedFields(old, &o.State[k])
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

// noteRemovedFields counts the values of a field that a new version lacks as lost state.
func (p *plan) noteRemovedFields(old *jobgraph.Operator, now *jobgraph.State) {
	for _, was := range old.State {
		if was.Name == now.Name && removedFields(now.Value) > removedFields(was.Value) {
			p.lostState = append(p.lostState, &weirv1.StateChange{Operator: old.ID, State: now.Name, Kind: weirv1.StateChange_KIND_DROPPED,
				Was: "the fields of " + row.Shown(was.Value) + " that are not in " + row.Shown(now.Value)})
		}
	}
}

// removedFields returns the number of removed fields in a stored schema, at any depth.
func removedFields(stored string) int { return countFields(stored) - countFields(row.Shown(stored)) }

func countFields(text string) (count int) {
	if s, err := row.Parse(text); err == nil { // other codecs have no fields
		for i := range s.Fields {
			count += 1 + countMembers(&s.Fields[i].Type)
		}
	}
	return count
}

func countMembers(t *schema.Type) (count int) {
	if t.Elem != nil {
		count = countMembers(t.Elem)
	}
	for i := range t.Fields {
		count += 1 + countMembers(&t.Fields[i].Type)
	}
	return count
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
