// Package physical is the typed form of a job graph. The planner creates its nodes, and LoadPlan restores them from a stored
// graph. Services use it instead of decoding configurations themselves, so that only the operator
// registry knows which kind has which type.
package physical

import (
	"encoding/json"
	"fmt"
	"iter"
	"reflect"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Load returns the configuration of an operator. It fails unless that is a valid C. The caller can modify the result.
func Load[C any](o *jobgraph.Operator) (*C, error) {
	if !Is[C](o) {
		return nil, fmt.Errorf("operator %s is of kind %s, whose configuration is not a %s", o.ID, o.Kind, reflect.TypeFor[C]())
	}
	c := new(C)
	if err := json.Unmarshal(o.Config, c); err != nil {
		return nil, fmt.Errorf("cannot read the configuration of operator %s: %w", o.ID, err)
	}
	return c, nil
}

// Is reports whether the configuration of an operator is of type C.
func Is[C any](o *jobgraph.Operator) bool { return registry.Of(o.Kind).Config == reflect.TypeFor[C]() }

// As returns the configuration of an operator, or nil unless that is a valid C.
func As[C any](o *jobgraph.Operator) *C {
	if !Is[C](o) {
		return nil
	}
	c, _ := Load[C](o) // the planner has validated it
	return c
}

// Nodes yields the operators of a graph for which As returns a configuration.
func Nodes[C any](g *jobgraph.Graph) iter.Seq2[*jobgraph.Operator, *C] {
	return func(yield func(*jobgraph.Operator, *C) bool) {
		for _, o := range g.Operators() {
			if c := As[C](o); c != nil && !yield(o, c) {
				return
			}
		}
	}
}

// ExternalOf returns the kind of system that an operator calls. For a function, that depends on its configuration.
func ExternalOf(o *jobgraph.Operator) registry.External {
	if c := As[udf.Config](o); c != nil && len(c.Endpoints) > 0 {
		return registry.Endpoint
	}
	return registry.Of(o.Kind).External
}
