package migrate

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/difference"
	"github.com/weirstream/weir/platform/engine/operator/changelog/mirrorkeys"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const pagesPerMiB = 16

// rebuilder is the inverse of the placer. Its result refers to topics, secrets and modules by name, so the planner confines
// it to the pipeline's namespace, wherever the graph has come from.
type rebuilder struct {
	*pipelinespec.Pipeline
	settings   *pipelinespec.Pipeline
	tracer     *lineage.Tracer
	moduleName func(digest string) string
	outputs    map[*physical.Node]string // how the readers of a node refer to it
	names      map[string]bool
}

// Operators returns the operator list from which the job graph of a script was placed. It takes the pipeline's settings, and
// the parallelism of its sinks, from settings.
func Operators(g *jobgraph.Graph, settings *pipelinespec.Pipeline, moduleName func(digest string) string) (*pipelinespec.Pipeline, error) {
	f := *settings
	f.SQL, f.KeptOperators = true, true
	f.Sources, f.Operators, f.Sinks, f.Endpoints, f.Indexes, f.Warnings = nil, nil, nil, nil, nil, nil
	plan := physical.LoadPlan(twophase.Merge(g))
	r := &rebuilder{Pipeline: &f, settings: settings, tracer: lineage.Trace(plan, lineage.OfState), moduleName: moduleName, outputs: map[*physical.Node]string{}, names: map[string]bool{}}
	for _, n := range plan.Nodes {
		if n.Kind == view.Kind || n.Kind == sink.Kind && !deadletter.IsSink(n.Stored.ID) {
			if _, err := r.add(n); err != nil {
				return nil, err
			}
		}
	}
	return &f, nil
}

func text(s string) pipelinespec.Text { return pipelinespec.Text{Value: s} }

// add adds a node after its inputs, and returns the name of its output.
func (r *rebuilder) add(n *physical.Node) (name string, err error) {
	if name, seen := r.outputs[n]; seen {
		return name, nil // a cycle leaves an empty name, which the planner rejects
	}
	r.outputs[n] = ""
	switch {
	case n.Kind == view.MirrorKind && len(n.Producers) == 1: // the planner adds the operators of these three cases
		name, err = r.source(n.Producers[0].Node, n.Stored.Outputs[0])
	case n.Kind == project.Kind && len(n.Producers) == 1:
		name, err = r.add(n.Producers[0].Node)
	case n.Kind == difference.Kind && len(n.Producers) == 1 && len(n.Producers[0].Node.Producers) == 1:
		name, err = r.add(n.Producers[0].Node.Producers[0].Node)
	case n.Kind == source.Kind:
		name, err = r.source(n, n.Stored.Outputs[0])
	default:
		inputs := make([]pipelinespec.Input, len(n.Producers))
		for i, from := range n.Producers {
			if inputs[i].From.Value, err = r.add(from.Node); err != nil {
				return "", err
			}
		}
		if n.Kind == sink.Kind && len(inputs) == 1 {
			err = r.sink(n, inputs[0].From)
		} else {
			name, err = r.operator(n, inputs)
		}
	}
	if r.outputs[n] = name; err != nil {
		return "", fmt.Errorf("operator %s: %w", n.Stored.ID, err)
	}
	return name, nil
}

// unique returns an unused name without dots. The planner restores the IDs of sources and of stateful operators.
func (r *rebuilder) unique(name string) string {
	for name = strings.ReplaceAll(name, ".", "~"); r.names[name]; {
		name += "~"
	}
	r.names[name] = true
	return name
}

func (r *rebuilder) operator(n *physical.Node, inputs []pipelinespec.Input) (_ string, err error) {
	stored := n.Stored
	o := pipelinespec.Operator{Name: text(r.unique(stored.ID)), Kind: text(n.Kind), Inputs: inputs, Relational: true, Line: stored.Line}
	for _, column := range firstKey(stored) {
		o.Key = append(o.Key, text(column))
	}
	if r.runsInOneTask(n) {
		o.Parallelism = 1
	}
	r.State.Expires = r.State.Expires || slices.ContainsFunc(n.State, func(s jobgraph.State) bool { return s.TTLMs > 0 })
	config := n.Config
	switch c := config.(type) {
	case udf.Config:
		o.Kind, o.Key, config = text(""), nil, nil
		call := r.call("", &c)
		o.Module, o.Function, o.CallTimeout, o.MemoryMiB = call.Module, call.Function, call.Limits.CallTimeout, call.Limits.MemoryMiB
	case udf.CalcConfig:
		o.Kind, o.Calls, config = text(calc.Kind), r.calls(c.Functions), c.Config
	case udf.AwaitCalcConfig:
		o.Calls, config = r.calls(c.Functions), c.Calculation()
	case predict.Config:
		c.Endpoint = unqualifiedEndpoint(c.Endpoint)
		config = c
	case view.Config:
		config = r.view(&o, c)
	case aggfunc.Aggregation:
		config = r.aggregation(&o, c)
	}
	if config != nil {
		o.Config, err = json.Marshal(config)
	}
	r.Operators = append(r.Operators, o)
	return o.Name.Value, err
}

// runsInOneTask reports whether an operator has a single key. A graph of parallelism 1 does not record that.
func (r *rebuilder) runsInOneTask(n *physical.Node) bool {
	key := firstKey(n.Stored)
	if c, ok := n.Config.(groupagg.Config); ok && c.Hidden > 0 || n.Kind == mirrorkeys.Kind {
		return true
	}
	if len(key) == 0 || n.Kind == view.Kind || n.Kind == predict.Kind || n.Kind == udf.AwaitCalcKind || registry.Of(n.Kind).Lineage == registry.Function {
		return false
	}
	inputs := r.tracer.Inputs(n.Stored.ID)
	return len(inputs) > 0 && !slices.ContainsFunc(key, func(column string) bool { return !inputs[0].IsConstant(column) })
}

func (r *rebuilder) view(o *pipelinespec.Operator, c view.Config) view.Config {
	for i := 0; !c.Counted && i < len(o.Key); i++ {
		o.UniqueKey = append(o.UniqueKey, o.Key[i].Value)
	}
	for _, x := range c.Indexes {
		index := pipelinespec.Index{Name: text(x.Name), View: c.Name}
		for _, column := range x.Columns {
			index.Columns = append(index.Columns, pipelinespec.IndexColumn{Name: text(column.Name), Descending: column.Descending, Collation: column.Collation})
		}
		r.Indexes = append(r.Indexes, index)
	}
	o.Key, c.Indexes, c.Counted, c.Unordered = nil, nil, false, false
	return c
}

func (r *rebuilder) aggregation(o *pipelinespec.Operator, c aggfunc.Aggregation) any {
	calls, _ := c.Aggregates()
	for i := range calls {
		if call := &calls[i]; call.Module != "" {
			if !slices.ContainsFunc(o.Calls, func(known pipelinespec.Call) bool { return known.Name == call.Fn }) {
				o.Calls = append(o.Calls, pipelinespec.Call{Name: call.Fn, Module: text(r.moduleName(call.Module)), Function: text(call.Function), Aggregate: true})
			}
			call.Module, call.Function = "", ""
		}
	}
	return c.WithAggregates(calls)
}

func (r *rebuilder) calls(functions map[string]udf.Config) (calls []pipelinespec.Call) {
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		calls = append(calls, r.call(name, new(functions[name])))
	}
	return calls
}

// call returns a function by name, and declares its endpoints.
func (r *rebuilder) call(name string, c *udf.Config) pipelinespec.Call {
	for _, endpoint := range slices.Sorted(maps.Keys(c.Endpoints)) {
		if !slices.ContainsFunc(r.Endpoints, func(e pipelinespec.Endpoint) bool { return e.Name.Value == endpoint }) {
			r.Endpoints = append(r.Endpoints, pipelinespec.Endpoint{Name: text(endpoint), Config: unqualifiedEndpoint(c.Endpoints[endpoint])})
		}
	}
	return pipelinespec.Call{
		Name: name, Module: text(r.moduleName(c.Module)), Function: text(c.Function), SeparateCalls: c.SeparateCalls,
		Limits: pipelinespec.FunctionLimits{CallTimeout: milliseconds(c.CallTimeoutMs), MemoryMiB: int(c.MemoryPages / pagesPerMiB)},
	}
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
