package planner

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// folds returns the configuration of an aggregation with the module and the name of each aggregate UDF.
func (l *logical) folds(n *node, config any, in native.Input) any {
	c, ok := physical.Config(n.operator.Stored()).(aggfunc.Aggregation)
	if !ok {
		return config // planning the operator reports it
	}
	calls, retracts := c.Aggregates()
	for _, call := range n.operator.Calls {
		m, ok := l.module(call.Module)
		if !ok {
			continue
		}
		f, ok := l.functionOf(m, call.Function)
		if !ok {
			continue
		}
		if err := udf.Aggregates(f); err != nil {
			l.problem(call.Function.Pos, "remove WITH STATE", "function %s: %v", f.Name, err)
			continue
		}
		n.modules = append(n.modules, m.Digest)
		hint := "use CREATE AGGREGATE FUNCTION " + f.Name + Declaration(f, true)
		for i := range calls {
			of := &calls[i]
			if of.Fn != call.Name {
				continue
			}
			of.Module, of.Function = m.Digest, f.Name
			takes, gives := f.Signature().Inputs[0].Fields[1].Type.Elem, f.Signature().Outputs[0].Fields[1].Type
			at := in.Schema.Index(of.Column)
			if at < 0 || !expr.Alike(&in.Schema.Fields[at].Type, takes) {
				l.problem(call.Function.Pos, hint, "function %s expects an argument of type %s, which does not match the declared argument types", f.Name, shown(*takes))
				continue
			}
			if t, err := of.Type.Columns(); err != nil || !expr.Alike(&t, &gives) {
				l.problem(call.Function.Pos, hint, "function %s returns %s, but is declared to return %s", f.Name, shown(gives), of.Type.Plain())
			}
			if retracts && !f.Aggregate.Removes {
				l.problem(call.Function.Pos, "implement the Remove method, or use an append-only input", "function %s does not support retractions, but its input contains them", f.Name)
			}
			if n.operator.Kind.Value == sessionagg.Kind && !f.Aggregate.Merges {
				l.problem(call.Function.Pos, "implement the Merge method, or use another type of window", "function %s cannot merge accumulators, which session windows require", f.Name)
			}
		}
	}
	return c.WithAggregates(calls)
}

func shown(t schema.Type) string {
	of, err := sqltype.FromColumn(t)
	if err != nil {
		return t.String()
	}
	return of.Plain()
}
