package planner

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Revised is a World that has a previous revision of the pipeline.
type Revised interface {
	World
	// Before returns the graph whose state the pipeline continues from, or nil if it starts without state.
	Before() *jobgraph.Graph
}

// home is an operator for remote functions. The state of a type stays in its operator permanently, however the patterns
// in the file change (ADR 20).
type home struct {
	id    string
	rooms []room
	keeps []string // its former patterns that the file does not currently match
}

// room is a pattern of a home, with the index of the remote that serves it.
type room struct {
	pattern string
	remote  int
}

// former is a pattern with the operator that stores the state of its types.
type former struct{ pattern, home string }

// homes maps the file's remotes to operators. Without a previous revision, each remote has one, named after its first
// pattern.
func homes(remotes []pipelinespec.Remote, before *jobgraph.Graph) []home {
	h := &housing{remotes: remotes, before: formers(before), at: map[string]int{}}
	h.place()
	h.keep()
	return h.homes
}

// formers lists the patterns of a graph's remote operators, including the retained ones.
func formers(g *jobgraph.Graph) (out []former) {
	if g == nil {
		return nil
	}
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			if o.Kind != remote.Kind {
				continue
			}
			var c remote.Config
			_ = json.Unmarshal(o.Config, &c) // an invalid configuration retains no patterns
			for _, pattern := range append(RemoteTypes(g, o), c.Keeps...) {
				out = append(out, former{pattern, o.ID})
			}
		}
	}
	return out
}

type housing struct {
	remotes []pipelinespec.Remote
	before  []former
	homes   []home
	at      map[string]int // by ID
}

// place assigns each pattern of the file to a home.
func (h *housing) place() {
	for i := range h.remotes {
		r := &h.remotes[i]
		for _, t := range r.Types {
			id, ok := h.formerOf(t.Value)
			if !ok {
				id = h.newcomers(i)
			}
			h.add(id, room{t.Value, i})
		}
	}
}

// newcomers returns the home for the new patterns of a remote. It prefers one that the remote inherits, so that a
// server has one operator if possible.
func (h *housing) newcomers(i int) string {
	for _, t := range h.remotes[i].Types {
		if id, ok := h.formerOf(t.Value); ok {
			return id
		}
	}
	for _, f := range h.before {
		if at, own := h.remoteOf(f.pattern); at == i && own != "" {
			return f.home
		}
	}
	return remotePrefix + h.remotes[i].Types[0].Value
}

// keep handles the former patterns that the file no longer lists. Each gets its own room if a wider pattern would route
// it elsewhere, and is retained if none matches it.
func (h *housing) keep() {
	for _, f := range h.before {
		i, pattern := h.remoteOf(f.pattern)
		if pattern == "" || pattern == f.pattern {
			continue
		}
		if at, lives := h.at[f.home]; !lives || !slices.Contains(h.homes[at].rooms, room{pattern, i}) {
			h.add(f.home, room{f.pattern, i})
		}
	}
	for _, f := range h.before {
		if at, lives := h.at[f.home]; lives {
			if _, pattern := h.remoteOf(f.pattern); pattern == "" {
				h.homes[at].keeps = append(h.homes[at].keeps, f.pattern)
			}
		}
	}
}

func (h *housing) add(id string, r room) {
	at, ok := h.at[id]
	if !ok {
		at = len(h.homes)
		h.at[id], h.homes = at, append(h.homes, home{id: id})
	}
	h.homes[at].rooms = append(h.homes[at].rooms, r)
}

// remoteOf returns the remote that serves all types of a pattern, and its matching pattern, which is empty if there is
// none.
func (h *housing) remoteOf(pattern string) (at int, own string) {
	for i := range h.remotes {
		for _, t := range h.remotes[i].Types {
			if t.Value == pattern {
				return i, t.Value
			}
			if functions.Covers([]string{t.Value}, pattern) {
				at, own = i, t.Value
			}
		}
	}
	return at, own
}

// formerOf returns the operator that stores the state of a pattern's types.
func (h *housing) formerOf(pattern string) (id string, ok bool) {
	for _, f := range h.before {
		if f.pattern == pattern {
			return f.home, true
		}
		if functions.Covers([]string{f.pattern}, pattern) {
			id, ok = f.home, true
		}
	}
	return id, ok
}

// alone returns the only remote of a home. It returns false if there are several, or if the home retains patterns.
func (h *home) alone() (remote int, ok bool) {
	for _, r := range h.rooms {
		if r.remote != h.rooms[0].remote {
			return 0, false
		}
	}
	return h.rooms[0].remote, len(h.keeps) == 0
}

// RemoteTypes returns the type patterns of a remote operator, from the dispatch outputs that it
// reads.
func RemoteTypes(g *jobgraph.Graph, o *jobgraph.Operator) []string {
	types := dispatched(g)
	var out []string
	for _, up := range o.Upstream {
		if up.Output < len(types) {
			out = append(out, types[up.Output])
		}
	}
	return out
}

// HandlerOf returns the operator that handles a function type or dispatch pattern, or nil.
func HandlerOf(g *jobgraph.Graph, typ string) *jobgraph.Operator {
	types := dispatched(g)
	routes, err := dispatch.NewRoutes(types)
	if err != nil || !routes.Known([]byte(typ)) {
		return nil
	}
	stage, _, _ := g.Operator(DispatchID)
	head := slices.IndexFunc(g.Stages[stage].Operators, func(o jobgraph.Operator) bool { return o.ID == DispatchID })
	from := jobgraph.Port{Operator: head, Output: routes.Of([]byte(typ))}
	for i := range g.Stages[stage].Operators {
		if o := &g.Stages[stage].Operators[i]; slices.Contains(o.Upstream, from) {
			return o
		}
	}
	return nil
}

// dispatched lists the types of a graph's functions, by the outputs of dispatch.
func dispatched(g *jobgraph.Graph) []string {
	_, head, ok := g.Operator(DispatchID)
	var c dispatch.Config
	if !ok || json.Unmarshal(head.Config, &c) != nil {
		return nil
	}
	return c.Types
}
