package planner

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// native resolves an operator of a kind that Weir itself has.
func (l *logical) native(n *node) {
	o := n.operator
	l.meter.Hold(len(o.Config), 1)
	origin, translate := registry.PipelineFile, translated[o.Kind.Value]
	if o.Relational {
		origin, translate = registry.SQL, nil
	}
	kind, _ := registry.Lookup(o.Kind.Value)
	if kind.Origin != origin && translate == nil {
		kinds := registry.Kinds(registry.PipelineFile)
		for k := range translated {
			kinds = append(kinds, k)
		}
		slices.Sort(kinds)
		l.problem(o.Kind.Pos, orElse(nearest.Suggest(o.Kind.Value, kinds), "use a built-in operator kind, or call a function from a module"), "unknown operator kind %q", o.Kind.Value)
		return
	}
	for _, in := range o.Inputs {
		if in.Name.Value != "" {
			l.problem(in.Name.Pos, "specify the inputs as a list, such as inputs: [a, b]", "the inputs of a %s operator are positional and cannot be named", o.Kind.Value)
			return
		}
		if in.Broadcast {
			l.problem(in.From.Pos, "remove broadcast", "an operator of kind %s cannot have broadcast inputs; broadcast inputs are supported only for functions", o.Kind.Value)
			return
		}
		from, ok := l.inputOf(n, in.From)
		if !ok {
			return
		}
		n.inputs = append(n.inputs, from)
	}
	var inputs []native.Input
	for _, from := range n.inputs {
		inputs = append(inputs, from.input())
	}
	if len(o.Calls) > 0 && len(inputs) == 1 && (o.Kind.Value == calc.Kind || o.Kind.Value == udf.AwaitCalcKind) {
		l.calls(n, inputs[0])
		return
	}
	var key []string
	for _, k := range o.Key {
		key = append(key, k.Value)
	}
	name, config := o.Kind.Value, n.written()
	if name == view.Kind && len(n.inputs) == 1 {
		config, key = l.viewConfig(n)
	}
	var p native.Plan
	var err error
	computes, relational := false, o.Relational
	if translate != nil {
		to, made, err := translate(o.Config, inputs, key)
		if err != nil {
			l.refused(n, err)
			return
		}
		if to != "" {
			name, config, relational = to, l.withFractionalVariances(made), true
			kind, _ = registry.Lookup(to)
		}
	}
	if len(o.Calls) > 0 && len(inputs) == 1 {
		config = l.folds(n, config, inputs[0])
	}
	if name == lookupjoin.Kind {
		config = l.question(n, config)
	}
	if name == predict.Kind {
		config = l.modelConfig(n, config)
	}
	if name == project.Kind && len(key) == 0 {
		p, computes, err = expressions(o.Config, inputs)
	}
	if computes {
		name = calc.Kind
	} else {
		p, err = kind.Plan(config, inputs, key)
	}
	translator, shared := p.Config.(native.Translator)
	if shared {
		n.declared = &jobgraph.Declaration{Kind: name}
		if n.declared.Config, err = json.Marshal(p.Config); err == nil {
			name, config, err = translator.Translate(inputs, p.Output)
		}
		if err == nil {
			p, err = registry.Of(name).Plan(config, inputs, key)
		}
	}
	if err != nil {
		l.refused(n, err)
		return
	}
	n.adopt(name, &p)
	n.letters = n.letters && (computes || relational || len(p.Key) > 0) // without a key there is nothing that a row of the others could be refused for
}

// written returns the configuration of a native operator before it is planned. It is JSON if it comes from the pipeline, and
// typed if the planner has created the operator.
func (n *node) written() any {
	if n.Config != nil {
		return n.Config
	}
	return n.operator.Config
}

// refused notes what is wrong with a configuration.
func (l *logical) refused(n *node, err error) {
	hint, text := "", err.Error()
	var problem native.Problem
	if errors.As(err, &problem) {
		text, hint = problem.Message, problem.Hint
	}
	l.problem(n.pos, hint, "operator %s: %s", n.name, text)
}
