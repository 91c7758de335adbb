package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// State identity. The state of a SQL operator belongs to what the operator means, as package lineage describes it.
// After a script has been resolved, each stateful operator is matched with an operator of the previous revision that
// has the same meaning and stores at least the required columns. It then takes that operator's ID, under which the
// state is stored. If the stored layout differs, the old operator continues to run between two projections (adapter.go).
//
// State is reused only if all state upstream of it is reused too. An operator that starts empty no longer retracts the
// rows that it emitted before, so what was computed from them would be wrong.

// Continuation is a Revised world that restricts how the previous revision is continued.
type Continuation interface {
	// Discards reports whether the state of an operator must not be reused.
	Discards(operatorID string) bool
	// ResetsOffsets reports whether the sources start over, so that they may read other topics with the same state.
	ResetsOffsets() bool
}

// idHashLength is the number of hexadecimal digits by which IDs tell operators apart.
const idHashLength = 10

// identity matches the operators of a plan with those of the previous revision.
type identity struct {
	*logical
	before  *jobgraph.Graph
	claimed map[string]bool // IDs of the previous revision that are continued or discarded
	taken   map[string]bool // IDs in the new revision
	reused  map[*node]bool

	extensible  map[*node]bool   // they may add columns to their state; see extension.go
	notExtended map[*node]string // why they cannot

	resetsOffsets bool
}

// described is an operator with the lineage of its inputs and output.
type described struct {
	*physical.Node
	inputs []*lineage.Stream
	output *lineage.Stream
}

func describe(t *lineage.Tracer, n *physical.Node) *described {
	return &described{n, t.Inputs(n.Stored.ID), t.Output(n.Stored.ID)}
}

// meaning identifies the rows that the operator emits, or stores if it is a view.
func (d *described) meaning() string { return d.Kind + d.output.Rows() }

// layout identifies the meaning, the columns and the encoding of the operator's state.
func (d *described) layout() string {
	parts := []any{d.meaning(), encodingOf(d.State), typedColumns(d.Output(0).Schema, d.output)}
	for i, in := range d.inputs {
		parts = append(parts, typedColumns(d.Input(i).Schema, in))
		if i < len(d.Key) {
			parts = append(parts, in.Values(d.Key[i]))
		}
	}
	return lineage.Fingerprint(parts...)
}

// encodingOf describes states without their TTL and the names of their columns.
func encodingOf(states []jobgraph.State) string {
	var parts []any
	for i := range states {
		s := &states[i]
		parts = append(parts, s.Name, s.Kind, s.Form, s.Codec, s.Width, s.Version)
	}
	return lineage.Fingerprint(parts...)
}

func typedColumns(columns *schema.Schema, s *lineage.Stream) (out []string) {
	for _, f := range columns.Fields {
		out = append(out, s.Columns[f.Name]+f.Type.String())
	}
	return out
}

// identify gives the sources and the stateful operators of a plan their final IDs, and returns the resulting plan.
func (l *logical) identify(first *Plan, before *jobgraph.Graph) (*Plan, []pipelinespec.Problem) {
	id := &identity{logical: l, before: twophase.Merge(cmp.Or(before, &jobgraph.Graph{})), claimed: map[string]bool{}, taken: map[string]bool{}, reused: map[*node]bool{}}
	if w, ok := l.world.(Continuation); ok {
		id.resetsOffsets = w.ResetsOffsets()
		for _, o := range id.before.Operators() {
			id.claimed[o.ID] = w.Discards(o.ID)
		}
	}
	written := map[*node]string{}
	for _, n := range l.nodes {
		written[n] = n.id()
	}
	id.matchSources(first.Graph)
	plan, problems := l.build()
	if len(problems) > 0 {
		return nil, problems
	}
	id.matchOperators(plan.Physical)
	if plan, problems = l.build(); len(problems) > 0 {
		return nil, problems
	}
	for n, name := range written {
		plan.IDs[name] = cmp.Or(n.adapts, n).id()
	}
	plan.NotExtended = map[string]string{}
	for n, reason := range id.notExtended {
		plan.NotExtended[n.id()] = reason
	}
	for n := range id.reused {
		plan.Reused[n.id()] = n.source == nil && n.function == nil
	}
	return plan, nil
}

// matchSources lets each source continue at the offsets of a source that read the same data.
func (id *identity) matchSources(g *jobgraph.Graph) {
	sources := map[*node]lineage.Connector{}
	for _, n := range id.nodes {
		if _, o, ok := g.Operator(n.id()); ok && n.source != nil {
			sources[n] = lineage.ConnectorOf(o)
		}
	}
	sameName := func(n *node, old *jobgraph.Operator) bool {
		return isVariant(old.ID, n.name) && (id.resetsOffsets || lineage.ConnectorOf(old).Location() == sources[n].Location())
	}
	renamed := func(n *node, old *jobgraph.Operator) bool {
		was, is := lineage.ConnectorOf(old), sources[n]
		return was.Location() == is.Location() && was.Settings().Text("start") == is.Settings().Text("start")
	}
	for _, matches := range []func(*node, *jobgraph.Operator) bool{sameName, renamed} {
		for _, n := range id.nodes {
			for _, old := range id.before.Operators() {
				if n.source != nil && !id.reused[n] && old.Kind == kindSource && !id.claimed[old.ID] &&
					matches(n, old) {
					id.claim(n, old.ID)
				}
			}
		}
	}
	for _, n := range id.nodes {
		if n.source != nil && !id.reused[n] {
			n.name = id.unused(n.name)
		}
	}
}

func (id *identity) claim(n *node, old string) {
	n.name, id.reused[n], id.claimed[old], id.taken[old] = old, true, true, true
}

// isVariant reports whether an ID is name, or was derived from it by unused.
func isVariant(id, name string) bool { return id == name || strings.HasPrefix(id, name+".") }

// unused returns an ID under which no state is stored: name itself, if possible.
func (id *identity) unused(name string) string {
	var existing []string
	for _, o := range id.before.Operators() {
		if isVariant(o.ID, name) {
			existing = append(existing, o.ID)
		}
	}
	chosen := name
	for n := 0; id.taken[chosen] || chosen == name && len(existing) > 0; n++ {
		chosen = name + "." + lineage.Fingerprint(name, existing, n)[:idHashLength/2]
	}
	id.taken[chosen] = true
	return chosen
}

// matchOperators matches the stateful operators, upstream first.
func (id *identity) matchOperators(plan *physical.Plan) {
	before := physical.LoadPlan(id.before)
	was, is := lineage.Trace(before, lineage.OfState), lineage.Trace(plan, lineage.OfState)
	candidates := map[string][]*described{}
	for _, o := range before.Nodes {
		if len(o.State) > 0 || isFunction(o) {
			id.meter.Step(len(o.Stored.Config))
			d := describe(was, o)
			candidates[d.meaning()] = append(candidates[d.meaning()], d)
		}
	}
	nodes, operators, upstream := map[string]*node{}, map[*node]*described{}, map[*node][]*node{}
	var stateful []*node
	for _, n := range id.nodes {
		if o := plan.Node(n.id()); len(o.State) > 0 || isFunction(o) {
			id.meter.Step(len(o.Stored.Config))
			nodes[n.id()], operators[n], stateful = n, describe(is, o), append(stateful, n)
		}
	}
	for _, n := range stateful {
		id.meter.Step(len(plan.Nodes))
		for _, o := range is.Upstream(n.id())[1:] {
			if nodes[o.ID] != nil {
				upstream[n] = append(upstream[n], nodes[o.ID])
			}
		}
	}
	continued, wasNeeded := map[*node]bool{}, id.feeding(isResult)
	id.extensible, id.notExtended = id.feeding(id.declinesBackfill), map[*node]string{}
	for waiting := stateful; len(waiting) > 0; {
		var ready, later []*node
		for _, n := range waiting {
			id.meter.Step(len(upstream[n]))
			switch {
			case slices.ContainsFunc(upstream[n], func(u *node) bool { return slices.Contains(waiting, u) }):
				later = append(later, n)
			case !slices.ContainsFunc(upstream[n], func(u *node) bool { return !continued[u] }):
				ready = append(ready, n)
			}
		}
		id.matchAll(ready, operators, candidates, continued)
		waiting = later
	}
	naming := is.ForIDs()
	for _, n := range stateful {
		if !continued[n] {
			n.name = id.unused(id.freshName(n, describe(naming, operators[n].Node)))
		}
	}
	// Remove the operators whose only readers now share another operator.
	needed := id.feeding(isResult)
	id.nodes = slices.DeleteFunc(id.nodes, func(n *node) bool { return wasNeeded[n] && !needed[n] })
}

// matchAll continues as many of the nodes as possible. Closer matches are made first, so that an operator that has
// not changed does not lose its state to one that would need only a part of it.
func (id *identity) matchAll(nodes []*node, operators map[*node]*described, candidates map[string][]*described, continued map[*node]bool) {
	type matcher func(n *node, now, old *described) (holder *node)
	when := func(condition func(now, old *described) bool) matcher {
		return func(n *node, now, old *described) *node {
			if condition(now, old) && !IsExtended(old.Config) && sameLayout(now, old) {
				return n
			}
			return nil
		}
	}
	var holders []*node
	for _, match := range []matcher{
		when(func(now, old *described) bool { return now.Stored.ID == old.Stored.ID }),
		when(func(now, old *described) bool { // of two operators that differ only in their TTL, the unchanged one
			is, was := now.Stored, old.Stored
			return is.Label == was.Label && slices.Equal(is.Inputs, was.Inputs) && slices.Equal(is.Outputs, was.Outputs) &&
				slices.EqualFunc(now.State, old.State, func(a, b jobgraph.State) bool { return a.TTLMs == b.TTLMs })
		}),
		when(func(now, old *described) bool {
			is, was := now.Stored, old.Stored
			return is.Label == was.Label && slices.Equal(is.Inputs, was.Inputs) && slices.Equal(is.Outputs, was.Outputs)
		}),
		when(func(_, _ *described) bool { return true }),
		id.adapt,
		id.extend,
	} {
		for _, n := range nodes {
			for _, old := range candidates[operators[n].meaning()] {
				if continued[n] || id.claimed[old.Stored.ID] {
					continue
				}
				id.meter.Step(1 + old.Output(0).Schema.Len())
				if holder := match(n, operators[n], old); holder != nil {
					id.claim(holder, old.Stored.ID)
					continued[n], holders = true, append(holders, n)
				}
			}
		}
	}
	for _, n := range nodes {
		for _, holder := range holders {
			continued[n] = continued[n] || id.share(n, operators[n], holder, operators[holder])
		}
	}
}

func isFunction(n *physical.Node) bool { return registry.Of(n.Kind).Lineage == registry.Function }

// sameLayout reports whether an operator can read the state of another one with the same meaning as it is.
func sameLayout(now, old *described) bool {
	if !isFunction(now.Node) {
		return now.layout() == old.layout()
	}
	for i, in := range now.inputs { // the state's schema is the function's own concern
		for name, value := range in.Columns {
			if was, ok := old.inputs[i].Columns[name]; ok && was != value {
				return false
			}
		}
	}
	return true
}

// freshName returns the ID of an operator that starts empty. The hash of the configuration that the
// SQL compiler has put into the name is replaced by a hash of the layout.
func (id *identity) freshName(n *node, d *described) string {
	cut := strings.LastIndexByte(n.name, '_')
	if cut < 0 || strings.Contains(n.name, ".") {
		return n.name
	}
	return n.name[:cut+1] + d.layout()[:idHashLength]
}

func isResult(n *node) bool { return n.sink != nil || n.Kind == view.Kind }

// feeding returns the selected nodes, and those from which rows reach them.
func (id *identity) feeding(selected func(*node) bool) map[*node]bool {
	needed := map[*node]bool{}
	var visit func(n *node)
	visit = func(n *node) {
		if !needed[n] {
			needed[n] = true
			for _, in := range n.inputs {
				visit(in.node)
			}
		}
	}
	for _, n := range id.nodes {
		if selected(n) {
			visit(n)
		}
	}
	return needed
}
