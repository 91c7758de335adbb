package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// positions is the name of the state that stores a source's positions.
const positions = "positions"

// shape holds the properties of a state that are compared.
type shape struct {
	operator, name string
	title          string // of a SQL operator
	summary        string // describes the state of a built-in SQL operator in place of its encoding
	state          jobgraph.State
	key            [][]string
	input          string // of a source: the input to which its positions refer
	location       string // identifies the data in which the positions of a source are valid
}

func (s *shape) String() string {
	if s.name == positions && s.input != "" {
		return s.input
	}
	if s.summary != "" {
		return s.summary
	}
	text := s.state.Kind + " " + s.state.Codec
	if value := s.state.Value; value != "" {
		if s.state.Codec == manifest.CodecRow {
			value = row.Shown(value)
		}
		text += "(" + value + ")"
	}
	if s.state.Key != "" {
		text += " by " + s.state.Key
	}
	if s.state.Version != 0 {
		text += fmt.Sprintf(" version %d", s.state.Version)
	}
	if len(s.key) > 0 {
		text += " of " + strings.Join(s.key[0], ", ")
	}
	return text
}

// shapes lists the states of a graph in its order.
func shapes(g *jobgraph.Graph) []shape {
	var out []shape
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			title, summary := "", planner.Label(o)
			if summary != "" {
				title = planner.Title(o)
			}
			if registry.Of(o.Kind).UserState {
				summary = ""
			}
			if o.Kind == source.Kind {
				out = append(out, shape{operator: o.ID, title: title, name: positions, input: pipelines.Endpoint(o), location: lineage.ConnectorOf(o).Location()})
			}
			if len(o.State) == 0 || registry.FactsOf(o).TransientState {
				continue
			}
			for _, st := range o.State {
				out = append(out, shape{operator: o.ID, title: title, summary: summary, name: st.Name, state: st, key: o.Key})
			}
		}
	}
	return out
}

// stateChanges compares the states of two graphs. The planner has verified those of the reused operators.
func stateChanges(from, to *jobgraph.Graph, reused map[string]bool) []*weirv1.StateChange {
	old, now := shapes(from), shapes(to)
	find := func(list []shape, s *shape) *shape {
		for i := range list {
			if list[i].operator == s.operator && list[i].name == s.name {
				return &list[i]
			}
		}
		return nil
	}
	var out []*weirv1.StateChange
	for i := range now {
		n := &now[i]
		c := &weirv1.StateChange{Operator: n.operator, Label: n.title, State: n.name, Now: n.String(), Kind: weirv1.StateChange_KIND_NEW}
		if o := find(old, n); o != nil {
			c.Was, c.Kind = o.String(), weirv1.StateChange_KIND_KEPT
			if why := incompatible(o, n); why != "" && !reused[n.operator] {
				c.Kind, c.Now = weirv1.StateChange_KIND_INCOMPATIBLE, c.Now+": "+why
			}
		} else if reused[n.operator] { // only an added aggregate uses it
			continue
		}
		out = append(out, c)
	}
	for i := range old {
		if o := &old[i]; find(now, o) == nil {
			out = append(out, &weirv1.StateChange{Operator: o.operator, Label: o.title, State: o.name, Was: o.String(), Kind: weirv1.StateChange_KIND_DROPPED})
		}
	}
	return out
}

// incompatible explains why data stored with one shape cannot be read with another. It is empty if the data can be read.
func incompatible(old, now *shape) string {
	a, b := &old.state, &now.state
	switch {
	case old.input != now.input, old.location != now.location:
		return "the stored positions are not valid for the new input"
	case a.Kind != b.Kind:
		return "the state kind differs"
	case a.Codec != b.Codec:
		return "the codec differs"
	case a.Key != b.Key:
		return "the key type of its entries differs"
	case jobgraph.Rekeyed(old.key, now.key):
		return "the key of the operator differs"
	case a.Value == b.Value && a.Version == b.Version:
		return ""
	case a.Codec != manifest.CodecRow:
		return "the old encoding cannot be migrated"
	}
	was, err := row.Parse(a.Value)
	if err != nil {
		return err.Error()
	}
	is, err := row.Parse(b.Value)
	if err != nil {
		return err.Error()
	}
	if err := row.Compatible(was, is); err != nil {
		return drifted(err)
	}
	return ""
}

// unreadableStates marks the states in a diff that adoptFunctionState could not match.
func (p *plan) unreadableStates(changes []*weirv1.StateChange) {
	planned := shapes(p.Graph)
	for _, c := range changes {
		why := p.unreadable[namedState{c.GetOperator(), c.GetState()}]
		i := slices.IndexFunc(planned, func(s shape) bool { return s.operator == c.GetOperator() && s.name == c.GetState() })
		if why != "" && i >= 0 { // it replaces a reason that comes from comparing fields by position
			c.Kind, c.Now = weirv1.StateChange_KIND_INCOMPATIBLE, planned[i].String()+": "+why
		}
	}
}

// unsaved names the state of a file sink, which consists of the rows of its open file.
const unsaved = "open file"

// unsavedRows are those that a savepoint holds of sinks which the new graph does not have.
func (p *plan) unsavedRows() []*weirv1.StateChange {
	if p.saved == nil {
		return nil
	}
	var out []*weirv1.StateChange
	for _, o := range p.saved.Operators {
		if len(p.saved.Items(o.Operator, sink.KindWriterState)) == 0 {
			continue
		}
		c := &weirv1.StateChange{Operator: o.Operator, State: unsaved, Was: "rows not yet written to a file", Kind: weirv1.StateChange_KIND_DROPPED}
		if _, now, ok := p.Graph.Operator(o.Operator); ok && now.Kind == sink.Kind {
			c.Kind, c.Now = weirv1.StateChange_KIND_KEPT, c.Was
		}
		out = append(out, c)
	}
	return out
}

// Shape is a human-readable description of a state.
type Shape struct{ Operator, State, Text string }

// Shapes lists the states of a graph, as a difference shows them.
func Shapes(g *jobgraph.Graph) []Shape {
	var out []Shape
	for _, s := range shapes(g) {
		out = append(out, Shape{s.operator, s.name, s.String()})
	}
	return out
}
