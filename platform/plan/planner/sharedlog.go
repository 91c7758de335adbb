package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// LogSharing is a World in which the CDC sources of one database can share a connection, and so can its sinks.
type LogSharing interface {
	// Positioned returns the graph whose positions the sources continue from or must reach, or nil.
	Positioned() *jobgraph.Graph
}

// sharesConnections reports whether the sources and the sinks of one database can share a connection, and returns the
// previous graph, which can be empty.
func (l *logical) sharesConnections() (*jobgraph.Graph, bool) {
	w, ok := l.world.(LogSharing)
	if !ok {
		return nil, false
	}
	return cmp.Or(w.Positioned(), &jobgraph.Graph{}), true
}

// logGroup is a set of sources that share a log.
type logGroup struct {
	key      string // identifies the connection
	previous string // the name of the log that their predecessors shared; empty if they have none
	members  []*node
	// continues is set if a member continues at its position, which requires the slot of the previous name.
	continues bool
	// unshared is set for a single source that an earlier release has started with a connection of its own.
	unshared bool
	// slot is the replication slot that the predecessors named, if any.
	slot string
}

// slotOption names the replication slot of a source.
const slotOption = "slot"

// shareLogs names the log of each source that shares one. The name determines the replication slot.
//
// Positions are only comparable within one log, so a source is grouped as its predecessor was, which may be not at
// all. A new source joins the first group with the same connection, and is rejected if that would require a second
// connection to a database.
func (p *placer) shareLogs(previous *jobgraph.Graph) (problems []pipelinespec.Problem) {
	p.logs, p.slots = map[*node]string{}, map[*node]string{}
	groups, taken := p.logGroups(previous), map[string]bool{}
	for i, g := range groups {
		if at := slices.IndexFunc(groups[:i], g.sameDatabase); at >= 0 {
			if problem, isNew := separateLogs(groups[at], g); isNew {
				problems = append(problems, problem)
			} else {
				p.plan.Warnings = append(p.plan.Warnings, problem)
			}
		}
		if g.unshared {
			continue
		}
		name, slot := g.previous, p.slotOf(g)
		if !g.continues || taken[name] {
			name = "log." + lineage.Fingerprint(g.members[0].id(), g.previous)[:idHashLength]
		}
		taken[name] = true
		for _, n := range g.members {
			p.logs[n], p.slots[n] = name, slot
		}
	}
	return problems
}

// slotOf returns the slot name of a group: the previous one while a member has it, or else that of the first member with one.
func (l *logical) slotOf(g *logGroup) (slot string) {
	for _, n := range g.members {
		_, options := l.sourceOptions(n.source)
		if name, _ := options[slotOption].(string); name != "" && (slot == "" || name == g.slot) {
			slot = name
		}
	}
	return slot
}

func (g *logGroup) sameDatabase(other *logGroup) bool {
	database, _, _ := strings.Cut(g.key, "\n")
	return strings.HasPrefix(other.key, database+"\n")
}

// separateLogs describes two groups that read one database, and reports whether this revision would separate them.
func separateLogs(a, b *logGroup) (_ pipelinespec.Problem, isNew bool) {
	hint := "an earlier revision gave the sources separate connections; create a new pipeline to combine them"
	if isNew = !a.unshared && !b.unshared && (a.previous == "" || b.previous == "" || a.previous == b.previous); isNew {
		hint = "use the same user, password and TLS options for both sources; if one has start = slot, give both that option and the same slot"
	}
	return pipelinespec.Problem{
		Pos: b.members[0].pos, Hint: hint,
		Message: fmt.Sprintf("sources %s and %s read the same database through separate connections, so results can reflect partial transactions", a.members[0].name, b.members[0].name),
	}, isNew
}

func (l *logical) logGroups(previous *jobgraph.Graph) (groups []*logGroup) {
	join := func(n *node, key, name string) *logGroup {
		at := slices.IndexFunc(groups, func(g *logGroup) bool { return !g.unshared && g.key == key && (name == "" || g.previous == name) })
		if at < 0 {
			at, groups = len(groups), append(groups, &logGroup{key: key, previous: name})
		}
		groups[at].members = append(groups[at].members, n)
		return groups[at]
	}
	var added []*node
	keys := map[*node]string{}
	for _, n := range l.nodes {
		if n.source == nil {
			continue
		}
		kind, options := l.sourceOptions(n.source)
		if keys[n] = connectors.LogKey(kind, encode(options)); keys[n] == "" {
			continue
		}
		if strings.HasSuffix(kind, mirror.Suffix) { // each mirror has its own log
			keys[n] = n.id() + " " + keys[n]
		}
		switch old := predecessor(previous, kindSource, n.id(), lineage.Connector{Kind: kind, Options: options}); {
		case old == nil, kind == viewsource.Name && source.SharedLogOf(old.Config) == "": // a snapshot replaces its position
			added = append(added, n)
		case source.SharedLogOf(old.Config) != "":
			g := join(n, keys[n], source.SharedLogOf(old.Config))
			g.continues, g.slot = g.continues || old.ID == n.id(), lineage.ConnectorOf(old).Settings().Text(slotOption)
		default:
			groups = append(groups, &logGroup{key: keys[n], members: []*node{n}, unshared: true})
		}
	}
	for _, n := range added {
		join(n, keys[n], "")
	}
	return groups
}

// predecessor returns the source or sink of a graph with the same ID, or else one with the same table, or nil.
func predecessor(g *jobgraph.Graph, kind, id string, c lineage.Connector) (found *jobgraph.Operator) {
	for _, o := range g.Operators() {
		switch {
		case o.Kind != kind:
		case o.ID == id:
			return o
		case found == nil && lineage.ConnectorOf(o).Location() == c.Location():
			found = o
		}
	}
	return found
}

// joinLog places a source in the stage of its shared log, and reports whether that stage exists already.
func (p *placer) joinLog(n *node, op jobgraph.Operator) bool {
	for other, at := range p.places {
		if p.logs[n] != "" && p.logs[other] == p.logs[n] {
			stage := &p.plan.Graph.Stages[at.stage]
			stage.Operators = append(stage.Operators, op)
			p.places[n] = place{at.stage, len(stage.Operators) - 1}
			return true
		}
	}
	return false
}
