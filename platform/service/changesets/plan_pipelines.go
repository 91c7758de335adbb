package changesets

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planDrops removes the dropped definitions and pipelines from the graph, before anything else is planned.
func (p *plan) planDrops(ctx context.Context) error {
	for _, n := range p.nodes {
		switch {
		case n.isDefinition() && n.definition.Statement == "" && n.stored == nil: // statements have created and dropped it
			p.settle(n, unchanged)
		case n.isDefinition() && n.definition.Statement == "":
			n.versions = fmt.Sprint(n.stored.Changed)
			p.markChanged(n)
			p.settle(n, dropped)
		case n.isPipeline() && n.script == nil && !n.Dependent:
			if err := p.dropPipeline(ctx, n); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *plan) dropPipeline(ctx context.Context, n *node) error {
	old := n.existing
	n.retirement, n.versions = new(p.Deploy.Retirement(ctx, old)), versionOf(old)
	if err := p.draft.Retire(*n.retirement); err != nil {
		return p.fail(n, err)
	}
	p.markChanged(n)
	if p.settle(n, dropped); p.project == nil { // a statement that names a pipeline is the consent to lose it
		return nil
	}
	for _, view := range n.before {
		n.Details = append(n.Details, "deletes the rows of view "+nameOf(view))
	}
	n.Details = append(n.Details, "deletes its state and checkpoints")
	if err := p.Deploy.CheckDeletion(ctx, old, ""); err != nil {
		n.Losses = append(n.Losses, strings.TrimPrefix(problem.Message(err), "cannot delete pipeline "+old.Name+", because "))
	} else if u, err := p.Deploy.UsesOf(ctx, old); err == nil && !u.HasFunctions() {
		n.retirement.KeepsRows = true // rows can become pending until it has stopped
	}
	if g, err := p.Deploy.Graph(ctx, old); err == nil && pipelines.AnyOperator(g, hasUserState) {
		n.Losses = append(n.Losses, "the state of its functions is discarded")
	} else if reason := p.Deploy.Irreplaceable(ctx, old); reason != "" {
		n.Losses = append(n.Losses, "its state is discarded, and cannot be recomputed, because "+reason)
	}
	return nil
}

func hasUserState(o *jobgraph.Operator) bool {
	return registry.Of(o.Kind).UserState && len(o.State) > 0
}

// versionOf identifies the definition of a pipeline. Autoscaling does not change it.
func versionOf(p *catalog.Pipeline) string {
	if p == nil {
		return ""
	}
	return fmt.Sprint(p.UID, p.Current.Spec, p.Current.Modules)
}

// planPipeline plans an affected pipeline. A dependent is not touched if only the rows of its input views change.
func (p *plan) planPipeline(ctx context.Context, n *node) error {
	if !n.Dependent && p.command != nil {
		return p.planCommand(ctx, n)
	}
	if !n.Dependent || p.forced[n.GetName()] || slices.ContainsFunc(n.uses, p.isRedefined) {
		return p.planScript(ctx, n)
	}
	misfit, err := p.misfitOf(ctx, n.existing)
	if err != nil || misfit == "" {
		return err
	}
	if removed := p.removedUse(n.uses); removed != "" && p.Renames[nameOf(removed)] == "" {
		p.refuse(n, "", "%s", misfit)
		return nil
	}
	if err = p.planScript(ctx, n); n.GetOutcome() == refused {
		n.Problems[0].Message = misfit + ", and its query cannot follow: " + n.GetProblems()[0].GetMessage()
	}
	return err
}

// isRedefined reports whether the statement of a definition changes.
func (p *plan) isRedefined(o catalog.Object) bool {
	n := p.byID[o]
	return n != nil && n.isDefinition() && (n.stored == nil || n.stored.Statement != n.definition.Statement)
}

// misfitOf describes how the changed materialized views break the job graph of a reader. It is empty if they do not.
func (p *plan) misfitOf(ctx context.Context, reader *catalog.Pipeline) (string, error) {
	u, err := p.Deploy.UsesOf(ctx, reader)
	for _, r := range u.ViewReads {
		var before, after []pipelines.View
		for _, n := range p.providers[catalog.ObjectOf(catalog.ObjectTable, r.View)] {
			old, err := p.viewsBefore(ctx, n)
			if err != nil {
				return "", err
			}
			if before = append(before, old...); n.change != nil {
				after = append(after, n.change.Views...)
			} else if n.retirement == nil {
				after = append(after, old...)
			}
		}
		if reason := r.BrokenBy(before, after); reason != "" {
			return reason, nil
		}
	}
	return "", err
}

func (p *plan) planScript(ctx context.Context, n *node) error {
	intent := &deploy.Intent{Namespace: p.Namespace, Script: n.script, Rebuild: p.forced[n.GetName()], Follows: n.Dependent, Membership: p.membership(n), Renames: p.Renames}
	if !n.Dependent && p.Statement != nil {
		intent.Statement, intent.Rebuild = p.Statement, intent.Rebuild || p.Statement.Force
	}
	if n.Dependent {
		var err error
		if intent.Script, err = p.followingScript(ctx, n.existing); err != nil {
			return p.fail(n, err)
		}
		if removed := p.removedUse(intent.Script.Uses()); removed != "" {
			p.refuse(n, "", "it uses %s", nameOf(removed))
			return nil
		}
		versions := p.moduleVersions(n.existing.Current.Modules)
		maps.Copy(versions, p.project.GetModuleVersions())
		ctx = deploy.WithModuleVersions(ctx, versions)
	}
	c, err := p.draft.Plan(ctx, intent)
	switch {
	case err != nil:
		return p.fail(n, err)
	case c == nil:
		p.settle(n, unchanged)
		return nil
	case !n.Dependent && n.existing != nil && p.Unchanged != nil:
		return p.Unchanged
	case len(c.Losses) > 0 && p.project == nil: // a statement cannot accept them
		p.refuse(n, "", "%s", c.Losses[0])
		return nil
	case c.Rebuilds() && p.command != nil && !p.command.Rebuilds() && !p.command.Undecided:
		p.refuse(n, "", "it would have to be rebuilt, which requires --backfill")
		return nil
	}
	n.Details, n.Losses, n.Warnings = c.Details(), c.Losses, c.Warnings()
	return p.adoptChange(ctx, n, c)
}

func (p *plan) membership(n *node) deploy.Membership {
	return deploy.Membership{NewViews: p.newViews, Feeds: p.feeders[n.GetName()]}
}

// adoptChange enters the change of a pipeline into the draft, and settles its node.
func (p *plan) adoptChange(ctx context.Context, n *node, c *deploy.Change) error {
	before, err := p.viewsBefore(ctx, n)
	if err != nil {
		return err
	}
	if err := p.draft.Add(c); err != nil {
		return p.fail(n, err)
	}
	n.change, n.versions = c, fmt.Sprint(versionOf(n.existing), jobgraph.DigestOf(c.Script().Text()), p.project.GetModuleVersions())
	for _, view := range reshapedViews(before, c.Views) {
		p.changed[view] = true
	}
	switch {
	case n.existing == nil:
		p.settle(n, created)
	case c.Rebuilds() || c.Undecided: // a diff shows the most that can happen to the dependents
		n.member = true
		p.settle(n, rebuilt)
	default:
		p.settle(n, updated)
		return nil
	}
	for i := range c.Views {
		p.newViews[c.Views[i].Name] = true
	}
	return nil
}

// followingScript returns the script with which a dependent follows the definitions of the draft.
func (p *plan) followingScript(ctx context.Context, dependent *catalog.Pipeline) (script *frontend.Script, err error) {
	stored, err := scriptOf(ctx, p.Deploy.Service, dependent)
	if err != nil {
		return nil, err
	}
	existed := func(o catalog.Object) bool {
		_, ok := p.before.DefinitionOf(p.Namespace, o)
		return ok
	}
	err = p.Deploy.Metered(ctx, p.Namespace, func(meter *budget.Meter) (err error) {
		script, err = stored.WithoutCopies(meter, existed, p.Renames)
		return err
	})
	return script, err
}

func (p *plan) moduleVersions(modules []catalog.Digest) map[string]string {
	return pipelines.ModuleVersions(p.before, p.Namespace, modules)
}
