package query

import "github.com/weirstream/weir/platform/plan/sql/syntax"

// walk visits an expression and its parts, except those in its subqueries and those below a part for which visit returns false.
// It can skip a part that it has already visited.
func walk(e syntax.Expr, visit func(syntax.Expr) bool) { (&walker{visit: visit}).walk(e) }

// untrackedVisits is how many parts a walker visits before it starts to record them.
const untrackedVisits = 64

// walker avoids the exponential walk of nested operands that BETWEEN or a dialect has repeated.
type walker struct {
	visit  func(syntax.Expr) bool
	visits int
	seen   map[syntax.Expr]bool
}

func (w *walker) walk(e syntax.Expr) {
	if e == nil || w.seen[e] {
		return
	}
	if w.visits++; w.visits == untrackedVisits {
		w.seen = map[syntax.Expr]bool{}
	}
	if w.seen != nil {
		w.seen[e] = true
	}
	if !w.visit(e) {
		return
	}
	list := func(all []syntax.Expr) {
		for _, e := range all {
			w.walk(e)
		}
	}
	switch e := e.(type) {
	case *syntax.Call:
		list(e.Args)
		for _, o := range e.Order {
			w.walk(o.By)
		}
		if e.Filter != nil {
			w.walk(e.Filter)
		}
		if e.Over != nil {
			list(e.Over.Partition)
			for _, o := range e.Over.Order {
				w.walk(o.By)
			}
		}
	case *syntax.Case:
		if e.Operand != nil {
			w.walk(e.Operand)
		}
		for _, when := range e.Whens {
			w.walk(when.If)
			w.walk(when.Then)
		}
		if e.Else != nil {
			w.walk(e.Else)
		}
	case *syntax.Cast:
		w.walk(e.Value)
	case *syntax.In:
		w.walk(e.Value)
		list(e.List)
	case *syntax.Field:
		w.walk(e.Of)
		if e.Index != nil {
			w.walk(e.Index)
		}
	case *syntax.Items:
		list(e.List)
	}
}

// search caches which expressions contain a part for which one predicate holds.
type search struct{ found map[syntax.Expr]bool }

// contains reports whether an expression, or a part of it outside its subqueries, matches.
func (s *search) contains(e syntax.Expr, matches func(syntax.Expr) bool) bool {
	found, known := s.found[e]
	if known {
		return found
	}
	found = matches(e)
	walk(e, func(part syntax.Expr) bool {
		found = found || part != e && s.contains(part, matches)
		return part == e
	})
	if s.found == nil {
		s.found = map[syntax.Expr]bool{}
	}
	s.found[e] = found
	return found
}
