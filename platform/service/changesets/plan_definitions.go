package changesets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxBatchBytes limits the views that are validated in one script, which also receives the definitions that they use.
const maxBatchBytes = syntax.MaxTextBytes / 4

// viewProbe turns a script of definitions into a query, whose planning validates them.
const viewProbe = ";\nSHOW DATABASES"

// tableChange returns the change that gives a catalog the node's definition.
func (n *node) tableChange(state *catalog.State, namespace string) catalog.TableChange {
	kind, name := n.id.Split()
	c := catalog.TableChange{Name: name, View: n.definition.View, Statement: n.definition.Statement}
	if kind != catalog.ObjectTable {
		c.Kind = kind
	}
	if t, ok := state.DefinitionOf(namespace, n.id); ok {
		c.Was = t.Changed
	}
	return c
}

// enter writes the definitions of nodes to the draft.
func (p *plan) enter(nodes []*node) error {
	c := &catalog.DefineTables{Namespace: p.Namespace}
	for _, n := range nodes {
		c.Tables = append(c.Tables, n.tableChange(p.draft.Catalog(), p.Namespace))
	}
	return p.draft.Enter(c)
}

// enterDefinitions writes all new definitions to the draft, because they can refer to each other in any order.
func (p *plan) enterDefinitions(ctx context.Context) error {
	var all []*node
	for _, n := range p.nodes {
		if n.GetKind() == frontend.KindFunction && !n.Dependent {
			modules := func(name string) (planner.Module, bool) { return p.draft.Module(ctx, p.Namespace, name) }
			n.definition.Statement = frontend.ParseSQL(nil, n.definition.Statement).Typed(modules).SQL.Text
		}
		if kind := n.GetKind(); (kind == frontend.KindFunction || kind == frontend.KindModel) && !n.Dependent {
			n.definition.Statement = frontend.ParseSQL(nil, n.definition.Statement).WithModuleVersions(p.project.GetModuleVersions())
		}
		if !n.isDefinition() {
			continue
		}
		// In a cycle, a dependent precedes the definition that it uses.
		if all = append(all, n); n.stored != nil && !frontend.SameDefinition(n.stored.Statement, n.definition.Statement) {
			p.markChanged(n)
		}
	}
	return p.enter(all)
}

// planDefinitions validates the affected definitions of a level.
func (p *plan) planDefinitions(ctx context.Context, level []*node) error {
	var views []*node
	size := 0
	for _, n := range level {
		switch removed := p.removedUse(n.uses); {
		case !n.isDefinition() || n.isSchedule() || !p.isAffected(n) && !n.isRewritten():
		case !n.Dependent && p.producerOf(n.id) != nil:
			p.refuse(n, "choose another name", "pipeline %s already has a materialized view named %s", p.producerOf(n.id).GetName(), n.GetName())
		case n.Dependent && n.definition.View && removed != "":
			p.refuse(n, "", "it uses %s", nameOf(removed))
		case n.Dependent && n.definition.View && p.hiddenTopic(n) != "":
			p.refuse(n, "", "it reads topic %s, which the new object of that name would hide", p.hiddenTopic(n))
		case n.definition.View:
			if n.Dependent || n.stored == nil || p.usesChanged(n) { // enterDefinitions has marked an edited view
				p.markChanged(n) // for the dependents in this level
			}
			if size += len(n.definition.Statement); size > maxBatchBytes {
				if err := p.planViews(ctx, views); err != nil {
					return err
				}
				views, size = nil, len(n.definition.Statement)
			}
			views = append(views, n)
		default:
			if err := p.planDefinition(ctx, n); err != nil {
				return err
			}
		}
	}
	return p.planViews(ctx, views)
}

// isRewritten reports whether a dependent view refers to a renamed table.
func (n *node) isRewritten() bool { return n.Dependent && n.stored.Statement != n.definition.Statement }

func (p *plan) usesChanged(n *node) bool {
	return slices.ContainsFunc(n.uses, p.isChanged)
}

// nameOf names an object in a message. The kind of a table is omitted, because it can also be a view.
func nameOf(o catalog.Object) string { return strings.TrimPrefix(o.String(), catalog.ObjectTable+" ") }

// planDefinition validates a definition other than a view.
func (p *plan) planDefinition(ctx context.Context, n *node) error {
	if n.stored == nil || n.stored.Statement != n.definition.Statement {
		if _, err := p.check(ctx, n, frontend.ParseSQL(nil, n.definition.Statement)); err != nil {
			return p.failDefinition(ctx, n, err)
		}
	}
	if p.settleDefinition(n); p.usesChanged(n) { // a table can read a materialized view
		p.markChanged(n)
	}
	return nil
}

// check validates a script that defines a node.
func (p *plan) check(ctx context.Context, n *node, script *frontend.Script) (*sqlfile.ColumnRecords, error) {
	probe := viewProbe
	if n.GetKind() == frontend.KindTable {
		probe = ";\nDESCRIBE `" + n.GetName() + "`" // the catalog has checked the name
	}
	return p.Queries.Check(ctx, p.draft, p.Namespace, script.Append(probe))
}

// failDefinition is like fail, with the positions of the user's text.
func (p *plan) failDefinition(ctx context.Context, n *node, err error) error {
	if n.Dependent && !n.isRewritten() && p.wasInvalid(ctx, n) {
		p.settle(n, unchanged)
		return nil
	}
	if source := n.definition.Source; source != nil {
		if _, located := p.check(ctx, n, source); located != nil {
			return p.fail(n, located)
		}
	}
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok {
		for i := range bad.Problems {
			bad.Problems[i].Pos = pipelinespec.Pos{}
		}
	}
	return p.fail(n, err)
}

func (p *plan) settleDefinition(n *node) {
	switch {
	case n.stored == nil:
		p.settle(n, created)
	case n.stored.Statement == n.definition.Statement:
		p.settle(n, unchanged)
		return
	default:
		p.settle(n, updated)
	}
	p.markChanged(n)
	n.versions = fmt.Sprint(n.tableChange(p.before, p.Namespace).Was, n.definition.Statement)
}
