package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// A subquery in ON that reads only the left input is joined to that input. Any other makes the whole ON clause a filter.

// subqueryReadsRight reports whether a subquery in an ON clause, or a value that is compared with one, references the right
// input. To find out, it binds the subqueries and discards them.
func (b *Binder) subqueryReadsRight(on syntax.Expr, ls, rs, outer *scope) (found bool) {
	if b.probing { // a probe within a probe would take exponential time
		return true
	}
	probe := b.scratch()
	probe.probing = true
	names := &scope{tables: slices.Concat(ls.tables, rs.tables), outer: outer}
	for i := range rs.tables {
		names.tables[len(ls.tables)+i].onRead = func() { found = true }
	}
	walk(on, func(e syntax.Expr) bool {
		switch e := e.(type) {
		case *syntax.Subquery:
			probe.query(e.Query, names)
		case *syntax.In:
			if e.Query != nil {
				probe.query(e.Query, names)
				names.requireUnambiguous(e.Value)
			}
		}
		return true
	})
	return found
}

// requireUnambiguous resolves the columns of an expression outside its subqueries. It ignores unknown ones.
func (s *scope) requireUnambiguous(e syntax.Expr) {
	walk(e, func(e syntax.Expr) bool {
		if c, ok := e.(*syntax.Column); ok {
			if _, _, err := s.own(c.Parts); err != nil {
				panic(err)
			}
		}
		return true
	})
}

// joinOnSubquery binds a join whose ON clause has a subquery that reads the right input. In an inner join, ON is like
// WHERE. In an outer join, it filters the nullable input as in a LATERAL subquery.
func (b *Binder) joinOnSubquery(t *syntax.Join, kind string, inputs [2]*Relation, names [2]*scope, both *scope) *Relation {
	if kind == Inner || b.probing {
		return b.where(b.joinedTables(t, Inner, inputs[0], inputs[1], nil), both, t.On)
	}
	if kind == Full {
		fail(t.On, "move the subquery into the select list of one of the join inputs", "a subquery in the ON clause of a FULL JOIN cannot reference the right input")
	}
	both.requireUnambiguous(t.On)
	preserved := preservedSide(kind)
	lateral := &scope{tables: names[1-preserved].tables, outer: &scope{tables: names[preserved].tables, outer: both.outer}}
	filtered := b.optimize(b.where(inputs[1-preserved], lateral, t.On))
	b.around = inputs[preserved]
	nullable, conditions := b.correlated(t.On, filtered)
	inputs[1-preserved] = nullable
	return b.joinedTables(t, kind, inputs[0], inputs[1], conditions)
}
