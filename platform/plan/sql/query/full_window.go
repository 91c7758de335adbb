package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// withFullWindow gives a calculation over a FULL window join a window, if it computes COALESCE of the window starts and of the
// window ends of both inputs. It appends the window time as a hidden column. Any other relation is returned unchanged.
func (b *Binder) withFullWindow(r *Relation) *Relation {
	c, ok := r.Op.(*Calc)
	if !ok || r.Window != nil || !b.finalizes(r) {
		return r
	}
	below := c.In
	for inner, ok := below.Op.(*Calc); ok; inner, ok = below.Op.(*Calc) {
		below = inner.In
	}
	j, ok := below.Op.(*Join)
	if !ok || j.Kind != Full || j.Close[0] == "" {
		return r
	}
	left, right := j.Left.Window, j.Right.Window
	start, end := coalesced(r, c, left.Start, right.Start), coalesced(r, c, left.End, right.End)
	first, second := c.In.Find(left.Time), c.In.Find(right.Time)
	if start == "" || end == "" || first == nil || second == nil || first.Type.Kind != second.Type.Kind {
		return r
	}
	value := b.call(syntax.Span{}, "COALESCE", first.node(), second.node())
	time := Column{ID: b.id("window_time"), Type: value.Type, Time: true}
	out := *r
	out.Columns, out.Window = append(slices.Clip(r.Columns), time), &Window{Start: start, End: end, Time: time.ID, Ambiguous: left.Ambiguous || right.Ambiguous}
	out.Op = &Calc{In: c.In, Where: c.Where, Values: append(slices.Clip(c.Values), value)}
	return &out
}

// coalesced returns the column that is COALESCE of two columns, in either order, or an empty string.
func coalesced(r *Relation, c *Calc, x, y string) string {
	for i, v := range c.Values {
		if v.Op != expr.OpCall || v.Name != "COALESCE" || len(v.Args) != 2 || v.Args[0].Op != expr.OpColumn || v.Args[1].Op != expr.OpColumn {
			continue
		}
		if p, q := v.Args[0].Name, v.Args[1].Name; p == x && q == y || p == y && q == x {
			return r.Columns[i].ID
		}
	}
	return ""
}
