package deploy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// declinesBackfill reports whether a result is an added view with 'backfill' = 'false'.
func (p *plan) declinesBackfill(o outcome) bool {
	c := physical.As[view.Config](o.Operator)
	return c != nil && o.fate == added && slices.Contains(p.File.WithoutBackfill, c.Name)
}

// skipHistory lets such a view start from the current positions, unless it would receive retractions of rows that it lacks.
func (p *plan) skipHistory(o *outcome) {
	if !o.stale || !p.declinesBackfill(*o) {
		return
	}
	if slices.ContainsFunc(o.upstream, func(u *jobgraph.Operator) bool {
		_, _, continues := p.oldGraph.Operator(u.ID)
		return continues && p.Changes[u.ID]
	}) {
		o.cause = "cannot start from now, because it would receive updates and deletes of earlier rows"
		return
	}
	o.stale, o.fromNow = false, true
}
