package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const (
	// maxWidenedScale ends the growth of a decimal's scale, which a multiplication can increase in every iteration.
	maxWidenedScale = 16
	// maxWidenings limits how often a recursive term is bound again with wider column types.
	maxWidenings = maxWidenedScale + 8
)

// recursion is a table of WITH RECURSIVE whose query is being bound.
type recursion struct {
	table    *syntax.CommonTable
	columns  []Column     // nil outside the recursive term
	previous *Placeholder // nil until the recursive term references the table
}

// recursionOf returns the recursive table whose query is the given union, or nil.
func (b *Binder) recursionOf(o *syntax.SetOperation) *recursion {
	for _, c := range slices.Backward(b.common) {
		if c.recursion != nil && c.recursion.table.Query.Body == o && o.Kind == "UNION" {
			return c.recursion
		}
	}
	return nil
}

// previousIteration binds a reference to a recursive table in its own query.
func (b *Binder) previousIteration(at syntax.Name, of *recursion) *Relation {
	switch {
	case of.columns == nil:
		fail(at, "write the query in the form: non-recursive term UNION [ALL] recursive term", "table %s can reference itself only after the last UNION of its query", at.Text)
	case !b.Options.Once:
		fail(at, "run the query with weir sql or weir run, in batch mode", "WITH RECURSIVE requires batch mode")
	case of.previous != nil:
		fail(at, "", "table %s references itself more than once", at.Text)
	}
	of.previous = &Placeholder{Name: at.Text}
	r := &Relation{Columns: slices.Clone(of.columns), Bounded: true, Op: of.previous}
	for i := range r.Columns {
		r.Columns[i].ID = b.id(r.Columns[i].Name)
		b.inheritCollation(r.Columns[i].ID, of.columns[i].node())
	}
	return r
}

// recursiveTerm binds the right input of a union. If that references the table, the table's columns become wide enough for
// both inputs.
func (b *Binder) recursiveTerm(o *syntax.SetOperation, of *recursion, start *Relation, outer *scope) *Relation {
	if len(of.table.Columns) > 0 {
		start, _ = b.renamed(o, start, nil, of.table.Columns, "", nil)
	}
	for _, c := range start.Visible() {
		t, _ := widen(c.Type, c.Type)
		of.columns = append(of.columns, Column{Name: c.Name, Type: t})
	}
	for widenings := 0; ; widenings++ {
		of.previous = nil
		step := b.body(o.Right, outer)
		returned, stable := step.Visible(), true
		if of.previous == nil || len(returned) != len(of.columns) {
			return step
		}
		for i := range of.columns {
			c := &of.columns[i]
			t, ok := widen(c.Type, returned[i].Type)
			if !ok || widenings == maxWidenings && !t.Equal(c.Type) {
				fail(o.Right, "CAST the column to the same type in the non-recursive and recursive terms", "column %s has type %s, but the recursive term returns %s", c.Name, c.Type.Plain(), returned[i].Type.Plain())
			}
			stable, c.Type = stable && t.Equal(c.Type), t
		}
		if stable {
			return step
		}
		if b.reads++; b.reads > MaxReads {
			fail(o, "CAST the columns of the non-recursive terms to their final types", "the recursive queries are too complex: planning them would require more than %d expansions", MaxReads)
		}
	}
}

// widen returns a common type with the greatest length or precision, because values can grow with each iteration.
func widen(a, b sqltype.Type) (sqltype.Type, bool) {
	t, ok := sqltype.Common(a, b)
	switch {
	case t.Kind.Text():
		t = sqltype.String()
	case t.Kind.Blob():
		t = sqltype.Bytes()
	case t.Kind == sqltype.Decimal:
		t = sqltype.DecimalOf(sqltype.MaxPrecision, max(a.AsDecimal().Scale, min(b.AsDecimal().Scale, maxWidenedScale)))
	}
	return t.Null(), ok
}

// recursiveUnion combines the terms of a recursive query.
func (b *Binder) recursiveUnion(o *syntax.SetOperation, of *recursion, start, step *Relation) *Relation {
	out := &Relation{Columns: slices.Clone(of.columns), Bounded: start.Bounded && step.Bounded}
	for i := range out.Columns {
		out.Columns[i].ID = b.id(out.Columns[i].Name)
	}
	of.columns = nil
	align := func(at syntax.Node, term *Relation) *Relation {
		var values []*expr.Node
		for i, c := range term.Visible() {
			values = append(values, b.cast(at, c.node(), out.Columns[i].Type))
		}
		return b.calc(term, nil, slices.Clone(out.Columns), values)
	}
	out.Op = &Recursive{Start: align(o.Left, start), Step: align(o.Right, step), Previous: of.previous, Distinct: !o.All, Key: bindRecursionKey(of.table.Key, out.Columns), At: o.Right}
	return out
}

func bindRecursionKey(k *syntax.RecursionKey, columns []Column) *RecursionKey {
	if k == nil {
		return nil
	}
	if len(k.Columns) == 0 || k.Extreme.Text == "" {
		fail(k, "for example, USING KEY (node, MIN(distance))", "USING KEY requires key columns, followed by MIN or MAX of another column")
	}
	var positions []int
	for _, name := range append(slices.Clone(k.Columns), k.Extreme) {
		at := slices.IndexFunc(columns, func(c Column) bool { return c.Name == name.Text })
		switch {
		case at < 0:
			fail(name, "", "the recursive table has no column %s", name.Text)
		case slices.Contains(positions, at):
			fail(name, "", "column %s appears more than once in USING KEY", name.Text)
		}
		positions = append(positions, at)
	}
	return &RecursionKey{Columns: positions[:len(k.Columns)], Extreme: positions[len(k.Columns)], Max: k.Max}
}
