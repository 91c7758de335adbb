package scenario

import "github.com/weirstream/weir/platform/proof/metamorphic/model"

// hasVersion2Fault reports whether a query can hit one of the faults that the frozen plans of version 2 keep.
func (g *generator) hasVersion2Fault(q Query) bool {
	expiresLatestRows := g.c.Options.TTL == ShortTTL && q.Output == UpsertSink && q.Relation.Contains(hasClockColumn)
	return g.c.Options.PlanVersion == 2 && (expiresLatestRows || q.Relation.Contains(joinsDelayedRows))
}

// joinsDelayedRows reports whether a join reads an OVER window that can hold rows back until the end of their window.
func joinsDelayedRows(r *model.Relation) bool {
	return (r.Op == model.Join || r.Op == model.Exists || r.Op == model.Subquery) &&
		r.Contains(func(in *model.Relation) bool { return in.Op == model.Over && in.Has(model.Window) })
}
