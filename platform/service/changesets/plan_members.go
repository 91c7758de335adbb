package changesets

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// planMembers decides which new pipelines are built before the switch. That is required if a member reads the pipeline, or if
// an existing view shows its rows. An updated pipeline is added to forced if a member requires its new views.
func (p *plan) planMembers(ctx context.Context) error {
	visible := map[catalog.Object]bool{} // the objects whose rows an existing name shows
	for _, n := range slices.Backward(p.planned) {
		if n.definition.View && (n.stored != nil || len(p.providers[n.id]) > 1 || visible[n.id]) {
			for _, o := range n.uses {
				visible[o] = true
			}
		}
		if n.change == nil || n.GetOutcome() == refused {
			continue
		}
		replaces := slices.ContainsFunc(n.after, func(view catalog.Object) bool {
			return visible[view] || slices.ContainsFunc(p.providers[view], func(other *node) bool { return other != n })
		})
		if n.member = n.member || n.GetOutcome() == created && p.command == nil && replaces && n.change.CheckBuildable() == nil; !n.member {
			continue
		}
		for i := range n.change.Reads {
			if err := p.planInput(ctx, n, &n.change.Reads[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// planInput makes a view available to a member before the switch.
func (p *plan) planInput(ctx context.Context, member *node, r *pipelines.ViewRead) error {
	lower := p.producerOf(catalog.ObjectOf(catalog.ObjectTable, r.View))
	if lower == nil {
		return nil
	}
	if p.forceIntermediates(lower); lower.change == nil {
		return nil
	}
	if lower.GetOutcome() == updated {
		views, err := p.Deploy.ViewsOfPipeline(ctx, lower.existing)
		if !slices.ContainsFunc(views, func(v pipelines.View) bool { return v.Name == r.View && r.Misfit(&v) == "" }) {
			if p.forced[lower.GetName()] { // even a rebuild would be applied in place
				p.refuse(member, "apply the change to that pipeline first", "it has to be rebuilt from view %s, which pipeline %s changes in place", r.View, lower.GetName())
			}
			p.forced[lower.GetName()] = true
		}
		return err
	}
	if err := lower.change.CheckBuildable(); lower.GetOutcome() == created && err != nil {
		p.refuse(member, "apply the new pipeline first, or move the view to its own file",
			"it has to be rebuilt from view %s, but the new pipeline %s cannot start before the switch, because %v", r.View, lower.GetName(), err)
	}
	if lower.GetOutcome() == rebuilt && len(lower.change.Reads) > 0 {
		p.feeders[lower.GetName()] = true
	}
	lower.member, member.waits = true, true
	return nil
}

// forceIntermediates reports whether a node, which a member reads, depends on a view that the change set builds. It adds the pipelines
// in between to forced, because the member would otherwise combine the results of both versions of that view.
func (p *plan) forceIntermediates(n *node) bool {
	depends, known := p.readsNew[n]
	if known {
		return depends
	}
	p.readsNew[n] = false // in case of a cycle
	for _, o := range n.uses {
		depends = depends || p.newViews[nameOf(o)]
		for _, lower := range p.providers[o] {
			depends = p.forceIntermediates(lower) || depends
		}
	}
	if p.readsNew[n] = depends; depends && n.isPipeline() && (n.GetOutcome() == updated || n.change == nil && n.retirement == nil) {
		p.forced[n.GetName()] = true
	}
	return depends
}
