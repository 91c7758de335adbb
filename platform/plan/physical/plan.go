package physical

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Plan is the typed form of a job graph. Do not modify it, because its nodes can share their parts.
type Plan struct {
	Graph *jobgraph.Graph
	Nodes []*Node // in the order of the graph

	byID map[string]*Node
}

// Node is an operator of a plan. Its Config is a json.RawMessage if the kind has no configuration type, or if the stored
// configuration is invalid.
type Node struct {
	Kind string
	native.Operator
	// Stored is the operator in the job graph, and Producers are the outputs that it reads, in the order of Inputs. The planner
	// sets both when it places the node.
	Stored    *jobgraph.Operator
	Producers []Port

	graph *jobgraph.Graph
	stage *jobgraph.Stage
}

// Port is an output of a node.
type Port struct {
	Node   *Node
	Output int
}

// Nondeterminism names what can change the node's output if the same records are replayed, including the causes upstream of it.
func (n *Node) Nondeterminism() (causes []string) {
	seen := map[*Node]bool{n: true}
	for queue := []*Node{n}; len(queue) > 0; queue = queue[1:] {
		causes = append(causes, registry.FactsOf(queue[0].Stored).Nondeterminism...)
		for _, from := range queue[0].Producers {
			if !seen[from.Node] {
				queue, seen[from.Node] = append(queue, from.Node), true
			}
		}
	}
	slices.Sort(causes)
	return slices.Compact(causes)
}

// StateBound returns what limits the node's keyed state, or an empty string if it has none.
func (n *Node) StateBound() registry.StateBound {
	return registry.StateBoundIn(n.graph, n.stage, n.Stored)
}

// Title returns the node's label with its line of SQL, or its ID if it has no label.
func (n *Node) Title() string { return Title(n.Stored) }

// Node returns the node with an ID, or nil.
func (p *Plan) Node(id string) *Node { return p.byID[id] }

// LoadPlan returns the typed plan of a job graph. A graph does not record whether a function emits
// retractions, so the output of every function counts as a changelog. It also omits the alternate keys of windows.
func LoadPlan(g *jobgraph.Graph) *Plan { return NewPlan(g, nil) }

// NewPlan is like LoadPlan, but copies the given nodes, by ID, instead of decoding and deriving them again.
func NewPlan(g *jobgraph.Graph, planned map[string]*Node) *Plan {
	p := &Plan{Graph: g, byID: map[string]*Node{}}
	for stage, o := range g.Operators() {
		n := &Node{}
		if known := planned[o.ID]; known != nil {
			*n = *known
		} else {
			n.Config = Config(o)
		}
		n.Kind, n.Key, n.State, n.Stored, n.graph, n.stage = o.Kind, o.Key, o.State, o, g, stage
		n.Inputs, n.Outputs = nil, slices.Clip(n.Outputs)
		for _, columns := range o.Outputs[len(n.Outputs):] { // a planned node lacks the output for dead letters
			n.Outputs = append(n.Outputs, native.Stream{Schema: parseSchema(columns)})
		}
		p.Nodes, p.byID[o.ID] = append(p.Nodes, n), n
	}
	p.connect()
	visited := map[*Node]bool{}
	var visit func(n *Node)
	visit = func(n *Node) {
		if visited[n] { // which also ends the cycle of stateful functions
			return
		}
		visited[n] = true
		for _, from := range n.Producers {
			visit(from.Node)
			n.Inputs = append(n.Inputs, *from.Node.Output(from.Output))
		}
		if planned[n.Stored.ID] == nil {
			n.deriveStored()
		}
	}
	for _, n := range p.Nodes {
		visit(n)
	}
	return p
}

// connect sets the producers of each node.
func (p *Plan) connect() {
	type input struct {
		stage jobgraph.StageID
		index int
	}
	edges := map[input][]Port{}
	for _, e := range p.Graph.Edges {
		to := input{e.To, e.Input}
		edges[to] = append(edges[to], Port{p.byID[p.Graph.Stages[e.From].Operators[e.Operator].ID], e.Output})
	}
	for _, n := range p.Nodes {
		for _, up := range n.Stored.Upstream {
			if up.Operator >= 0 {
				n.Producers = append(n.Producers, Port{p.byID[n.stage.Operators[up.Operator].ID], up.Output})
			} else {
				n.Producers = append(n.Producers, edges[input{n.stage.ID, up.Output}]...)
			}
		}
	}
}

// deriveStored is Derive for a node that was loaded. It first recovers what the planner takes from outside the graph.
func (n *Node) deriveStored() {
	d, all := registry.Of(n.Kind), n.Outputs
	if last := len(all) - 1; last > 0 && all[last].Schema.Equal(deadletter.Schema) {
		n.Outputs = all[:last]
	}
	n.Redistributed = len(n.Producers) > 0 && n.Producers[0].Node.stage.Parallelism != n.stage.Parallelism
	n.DeclaredMode = d.StatefulFunctions || d.Lineage == registry.Root || d.Lineage == registry.Function
	for i := range n.Outputs {
		n.Outputs[i].Changelog = d.Lineage == registry.Function
	}
	if c, ok := n.Config.(source.Config); ok && len(n.Outputs) > 0 && c.Connector != viewsource.Name { // it emits updates as rows
		traits, known, err := SourceTraits(c.Connector, c.Options, n.Outputs[0].Schema)
		n.Outputs[0].Changelog = !known || err != nil || traits.Mode != connector.Append
	}
	n.Derive()
	n.Outputs = all
}

// SourceTraits returns how a source behaves, and the connector's objections. It returns false if the connector is unknown or
// the options do not match its specification. The columns can be nil.
func SourceTraits(kind string, options json.RawMessage, columns *schema.Schema) (traits connector.SourceTraits, known bool, err error) {
	if s, unknown := connectors.Source(kind); unknown == nil {
		if v, invalid := s.Spec.Read(options); invalid == nil {
			traits, err = s.About(v, columns)
			return traits, true, err
		}
	}
	return traits, false, nil
}

// Config returns the configuration of an operator as a Node contains it. The caller can modify the result.
func Config(o *jobgraph.Operator) any {
	if t := registry.Of(o.Kind).Config; t != nil {
		if c := reflect.New(t); json.Unmarshal(o.Config, c.Interface()) == nil {
			return c.Elem().Interface()
		}
	}
	return o.Config
}

func parseSchema(columns string) *schema.Schema {
	s, err := schema.Parse(columns)
	if err != nil {
		return &schema.Schema{} // graphs are validated
	}
	return s
}
