package deploy

import (
	"cmp"
	"maps"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// declinesBackfill reports whether 'backfill' = 'false' applies to a result.
func (p *plan) declinesBackfill(o outcome) bool {
	c := physical.As[view.Config](o.Operator)
	return p.File.NoBackfill || c != nil && slices.Contains(p.File.WithoutBackfill, c.Name)
}

// skipHistory lets such a result, or its added columns, start from the current positions, or records why that is not possible.
func (p *plan) skipHistory(o *outcome) {
	switch {
	case !p.continuesState():
	case !o.maintained && !o.stale && !o.startsEmpty: // an append-only sink can share the aggregation of another result
		o.fromNow = o.fate >= changed && slices.ContainsFunc(o.upstream, func(u *jobgraph.Operator) bool { return planner.IsExtended(physical.Config(u)) })
	case !p.declinesBackfill(*o) || o.cause != "":
	case o.fate == added && o.stale:
		if slices.ContainsFunc(o.upstream, func(u *jobgraph.Operator) bool {
			_, _, continues := p.oldGraph.Operator(u.ID)
			return continues && p.Changes[u.ID]
		}) {
			o.cause = "cannot start from now, because it would receive updates and deletes of earlier rows"
			return
		}
		o.stale, o.fromNow = false, true
	case o.stale || !o.maintained:
		columns := p.onlyAddedColumns(o)
		if len(columns) == 0 {
			return
		}
		if reason := p.extensionObstacle(o); reason != "" {
			o.cause = "cannot add " + enumerate(columns) + " without a backfill, because " + reason
			return
		}
		o.stale, o.fromNow = false, true
	}
}

// onlyAddedColumns names the new columns of a result. It returns nil if anything else has changed.
func (p *plan) onlyAddedColumns(o *outcome) (names []string) {
	if o.fate != changed {
		return nil
	}
	rest, input := *o.result, *o.input
	rest.input, input.Columns = &input, maps.Clone(input.Columns)
	for _, name := range slices.Sorted(maps.Keys(input.Columns)) {
		if _, existed := o.previous.input.Columns[name]; !existed && !planner.IsUnusedColumn(name) {
			names = append(names, "column "+name)
			delete(input.Columns, name)
		}
	}
	if rest.fateAfter(o.previous) != continued || changedLookup(o.previous, o.result) != "" ||
		slices.ContainsFunc(o.upstream, func(u *jobgraph.Operator) bool { return sqlTTLChanges(p.oldGraph, u) }) {
		return nil
	}
	return names
}

// extensionObstacle returns why added columns would make the other columns of a result wrong, or an empty string.
func (p *plan) extensionObstacle(o *outcome) string {
	states := stateChanges(p.oldGraph, p.Graph, p.Reused)
	for _, u := range slices.Backward(o.upstream) {
		if slices.ContainsFunc(states, func(s *weirv1.StateChange) bool {
			return s.GetOperator() == u.ID && s.GetKind() != weirv1.StateChange_KIND_KEPT
		}) {
			return planner.Title(u) + " " + cmp.Or(p.NotExtended[u.ID], "cannot keep its state")
		}
	}
	if s := physical.As[sink.Config](o.Operator); s != nil && (s.Mode == connector.Retract || o.encoding.retracts) && p.Changes[o.upstream[1].ID] {
		return "its retractions would not match the rows that it has already written"
	}
	return ""
}

// cannotAddColumns reports whether skipHistory has rejected the added columns of a result.
func (p *plan) cannotAddColumns(o outcome) bool {
	return o.cause != "" && (o.stale || o.startsEmpty) && p.declinesBackfill(o) && len(p.onlyAddedColumns(&o)) > 0
}
