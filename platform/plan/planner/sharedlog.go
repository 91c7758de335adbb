package planner

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// LogSharing is a World in which the CDC sources of one database can share a connection.
type LogSharing interface {
	// SharesLogs reports whether they do. previous is the graph whose positions the sources continue from or must
	// reach, or nil.
	SharesLogs() (previous *jobgraph.Graph, shares bool)
}

// logGroup is a set of sources that share a log.
type logGroup struct {
	key      string // identifies the connection
	previous string // the name of the log that their predecessors shared; empty: they have none
	members  []*node
	// continues is set if a member continues at its position, which requires the slot of the previous name.
	continues bool
}

// sharedLogs returns the name of the log for each source that shares one. The name determines the replication slot.
//
// Positions are only comparable within one log, so a source is grouped as its predecessor was, which may be not at
// all. A new source joins the first group with the same connection.
func (l *logical) sharedLogs() map[*node]string {
	w, ok := l.world.(LogSharing)
	if !ok || l.isSQL() && l.file.PlanVersion == 0 {
		return nil
	}
	previous, shares := w.SharesLogs()
	if !shares {
		return nil
	}
	names, taken := map[*node]string{}, map[string]bool{}
	for _, g := range l.logGroups(cmp.Or(previous, &jobgraph.Graph{})) {
		name := g.previous
		if !g.continues || taken[name] {
			name = "log." + lineage.Fingerprint(g.members[0].id(), g.previous)[:idHashLength]
		}
		taken[name] = true
		for _, n := range g.members {
			names[n] = name
		}
	}
	return names
}

func (l *logical) logGroups(previous *jobgraph.Graph) (groups []*logGroup) {
	join := func(n *node, key, name string) *logGroup {
		at := slices.IndexFunc(groups, func(g *logGroup) bool { return g.key == key && (name == "" || g.previous == name) })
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
		switch old := predecessor(previous, n.id(), lineage.Connector{Kind: kind, Options: options}); {
		case old == nil:
			added = append(added, n)
		case source.SharedLogOf(old.Config) != "":
			g := join(n, keys[n], source.SharedLogOf(old.Config))
			g.continues = g.continues || old.ID == n.id()
		}
	}
	for _, n := range added {
		join(n, keys[n], "")
	}
	return groups
}

// predecessor returns the source of a graph with the same ID, or else one that reads the same table, or nil.
func predecessor(g *jobgraph.Graph, id string, c lineage.Connector) (found *jobgraph.Operator) {
	for _, o := range g.Operators() {
		switch {
		case o.Kind != kindSource:
		case o.ID == id:
			return o
		case found == nil && lineage.ConnectorOf(o).Location() == c.Location():
			found = o
		}
	}
	return found
}

// joinLog places a source in the stage of its shared log, and reports whether that stage exists already.
func (p *physical) joinLog(n *node, op jobgraph.Operator) bool {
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
