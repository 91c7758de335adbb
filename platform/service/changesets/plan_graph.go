package changesets

import (
	"context"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// node is an object in the dependency graph of a namespace, with the outcome of its planning.
type node struct {
	*weirv1.ObjectChange
	id       catalog.Object
	uses     []catalog.Object
	versions string // identifies what it replaces and what it becomes; see plan.digest

	// A definition has these fields. Its statement is empty if it is dropped.
	definition project.Definition
	stored     *catalog.Table // nil if it is new

	// A pipeline has these fields.
	script        *frontend.Script  // nil if it is a dependent, or is dropped
	existing      *catalog.Pipeline // nil if it is new
	before, after []catalog.Object  // its materialized views
	change        *deploy.Change
	command       *catalog.ApplyPipeline // of change, when it is applied
	preceding     []catalog.Command      // see deploy.Service.Prepare
	retirement    *catalog.Retirement
	member, waits bool // it is built before the switch; and it starts after another member

	level int // -1 while it is being computed; see graph.levels
	seen  bool
}

func newNode(id catalog.Object) *node {
	kind, name := id.Split()
	return &node{ObjectChange: &weirv1.ObjectChange{Kind: kind, Name: name}, id: id}
}

func (n *node) isPipeline() bool { return n.GetKind() == catalog.ObjectPipeline }

func (n *node) isDefinition() bool { return n.definition.Object != "" }

// provides returns the objects through which others use the node.
func (n *node) provides() []catalog.Object {
	if n.isPipeline() {
		return slices.Concat(n.before, n.after)
	}
	return []catalog.Object{n.id}
}

// graph contains the definitions and pipelines of a namespace, as they are and as a request wants them.
type graph struct {
	nodes     []*node
	byID      map[catalog.Object]*node
	providers map[catalog.Object][]*node
}

func (g *graph) node(id catalog.Object) *node {
	if g.byID[id] == nil {
		g.byID[id] = newNode(id)
		g.nodes = append(g.nodes, g.byID[id])
	}
	return g.byID[id]
}

func (p *plan) buildGraph(ctx context.Context) error {
	p.graph = graph{byID: map[catalog.Object]*node{}, providers: map[catalog.Object][]*node{}}
	for _, d := range p.Definitions {
		p.addDefinition(d)
	}
	for _, pipeline := range p.Pipelines {
		n := p.node(catalog.ObjectOf(catalog.ObjectPipeline, pipeline.Name))
		n.File, n.script, n.uses = pipeline.File, pipeline.Script, pipeline.Script.Uses()
		for _, view := range pipeline.Script.MaterializedViews() {
			n.after = append(n.after, catalog.ObjectOf(catalog.ObjectTable, view))
		}
	}
	hasDependents, err := true, error(nil)
	if p.command != nil {
		hasDependents, err = p.addCommand(ctx)
	}
	if err == nil && hasDependents {
		err = p.addExisting(ctx)
	}
	if err != nil {
		return err
	}
	for _, n := range p.nodes {
		for _, o := range n.provides() {
			p.providers[o] = append(p.providers[o], n)
		}
	}
	return nil
}

func (p *plan) addDefinition(d project.Definition) *node {
	n := p.node(d.Object)
	if n.definition, n.File = d, d.File; !n.isSchedule() {
		n.uses = frontend.ParseSQL(nil, d.Statement).Uses()
	}
	if n.stored, _ = p.before.DefinitionOf(p.Namespace, d.Object); d.View {
		n.Kind = frontend.KindView
	}
	return n
}

// addExisting adds the objects that the request does not mention. An object that its project owns is dropped.
func (p *plan) addExisting(ctx context.Context) error {
	onlyAdds := p.onlyAdds()
	for t := range p.before.Tables(p.Namespace) {
		switch id := catalog.ObjectOf(t.Kind, t.Name); {
		case p.byID[id] != nil || onlyAdds:
		case p.owns(id):
			p.addDefinition(project.Definition{Object: id, View: t.View})
		default:
			statement, err := p.withRenames(t)
			n := p.addDefinition(project.Definition{Object: id, View: t.View, Statement: statement})
			if n.Dependent = true; err != nil {
				p.refuse(n, "", "%v", err)
			}
		}
	}
	for pipeline := range p.before.Pipelines(p.Namespace) {
		if pipeline.Hidden() {
			continue
		}
		e, err := p.edgesOf(ctx, p.Deploy.Service, pipeline)
		if err != nil {
			return err
		}
		n := p.node(catalog.ObjectOf(catalog.ObjectPipeline, pipeline.Name))
		if n.existing, n.before = pipeline, e.views; n.script == nil && !p.owns(n.id) && !slices.Contains(p.Drops, pipeline.UID) {
			n.Dependent, n.uses, n.after = true, e.uses, e.views
		}
	}
	return nil
}

// onlyAdds reports whether statements only create names that meant nothing before, so that no definition can depend on them.
func (p *plan) onlyAdds() bool {
	return p.project == nil && len(p.Drops) == 0 && !slices.ContainsFunc(p.nodes, func(n *node) bool {
		_, isTopic := p.before.Topic(p.Namespace, n.GetName())
		_, isPipeline := p.before.PipelineNamed(p.Namespace, n.GetName())
		return n.stored != nil || isTopic || slices.ContainsFunc(n.after, p.namesTopic) || isPipeline && n.isPipeline()
	})
}

func (p *plan) namesTopic(view catalog.Object) bool {
	_, ok := p.before.Topic(p.Namespace, nameOf(view))
	return ok
}

// withRenames returns the statement of a definition after the request's renames.
func (p *plan) withRenames(t *catalog.Table) (string, error) {
	if !t.View || len(p.Renames) == 0 {
		return t.Statement, nil
	}
	text, err := frontend.ParseSQL(nil, t.Statement).SQL.WithRenamedTables(p.Renames, func(string) bool { return false })
	v := frontend.StoredView(text)
	if text == t.Statement || v == nil {
		return t.Statement, err
	}
	for i, o := range v.Options {
		if table, ok := strings.CutPrefix(o.Key, syntax.ReadsPrefix); ok && p.Renames[table] != "" {
			v.Options[i].Key = syntax.ReadsPrefix + p.Renames[table]
		}
	}
	return v.String(), nil
}

// exists reports whether a definition or a materialized view exists after the change set.
func (p *plan) exists(o catalog.Object) bool {
	_, defined := p.draft.Catalog().DefinitionOf(p.Namespace, o)
	return defined || p.producerOf(o) != nil
}

// producerOf returns the pipeline that has a materialized view after the change set, or nil.
func (g *graph) producerOf(view catalog.Object) *node {
	for _, n := range g.providers[view] {
		if slices.Contains(n.after, view) {
			return n
		}
	}
	return nil
}

// removedUse returns an object that a dependent uses and that the change set removes, or an empty one. Its name could otherwise
// resolve to a topic.
func (p *plan) removedUse(uses []catalog.Object) catalog.Object {
	for _, o := range uses {
		if p.changed[o] && !p.exists(o) {
			return o
		}
	}
	return ""
}

// levels orders the nodes by their dependencies. A pipeline is used only by the nodes of later levels, so
// all plain views of a level can be validated together. A cycle is cut anywhere, and is reported when its nodes are planned.
func (g *graph) levels() (levels [][]*node) {
	var visit func(n *node)
	visit = func(n *node) {
		if n.seen {
			return
		}
		n.seen, n.level = true, -1
		level := 0
		for _, o := range slices.Concat(n.uses, n.after) { // a view can move from another pipeline, which has to release it first
			for _, lower := range g.providers[o] {
				if visit(lower); lower.isPipeline() {
					level = max(level, lower.level+1)
				}
				level = max(level, lower.level)
			}
		}
		if n.level = level; level == len(levels) {
			levels = append(levels, nil)
		}
		levels[level] = append(levels[level], n)
	}
	for _, n := range g.nodes {
		visit(n)
	}
	return levels
}
