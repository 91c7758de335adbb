package query

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// IsTimeAttribute implements scalar.TimeAttributes.
func (s *scope) IsTimeAttribute(id string) bool {
	return slices.ContainsFunc(s.tables, func(t visible) bool {
		return slices.ContainsFunc(t.columns, func(c Column) bool { return c.ID == id && c.Time })
	})
}

// processingTimeOf binds TUMBLE_PROCTIME and its siblings. The time of a processing-time window is itself a time
// attribute, so further windows can be applied to it.
func (g *groups) processingTimeOf(c *syntax.Call) *expr.Node {
	if !g.byClock {
		return g.b.call(c, "PROCTIME")
	}
	time := g.in.Find(g.window.Time)
	time.Now = true
	return time.node()
}

// emitUpdates returns the early and late results of a window aggregation. If it has any, its relation becomes a changelog.
func (b *Binder) emitUpdates(r *Relation) trigger.Emit {
	if b.Options.Once || !b.Options.Emit.Updates() {
		return trigger.Emit{}
	}
	r.Changes, r.Window = true, nil
	for i := range r.Columns {
		r.Columns[i].Time = false
	}
	return b.Options.Emit
}
