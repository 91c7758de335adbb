package scenario

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// smallDouble is a DOUBLE that holds small integers, so that its sums do not depend on their order.
var smallDouble = model.Type{Kind: model.Double, Opaque: true, Precision: 1}

// inexact is a DOUBLE whose last digits are unspecified.
var inexact = model.Type{Kind: model.Double, Opaque: true}

// withNumbers sometimes adds a smallDouble column.
func (g *generator) withNumbers(s stream) stream {
	if !g.oneIn(3) {
		return s
	}
	return g.measured(s.with(model.Apply("cast", smallDouble, g.expr(s, model.Of(model.TinyInt), 0))))
}

// addCalls adds aggregate calls over s to r.
func (g *generator) addCalls(r *model.Relation, s stream, ordered bool) {
	for range 1 + g.IntN(4) {
		c, t := g.aggregateCall(s, ordered, true)
		if numbers := columnsOf(s.Types, bigint.Equal); g.hasUDFs && len(numbers) > 0 && g.oneIn(3) {
			c, t = model.Call{Function: model.Total, Column: pick(g, numbers...)}, bigint
		}
		if g.oneIn(6) {
			c.Filter = g.predicate(s, 1)
		}
		r.Calls, r.Types = append(r.Calls, c), append(r.Types, t)
	}
}

// aggregateCall returns a call and its result type. If wraps is false, the call cannot be Unordered.
func (g *generator) aggregateCall(s stream, ordered, wraps bool) (model.Call, model.Type) {
	c := model.Call{Column: g.IntN(len(s.Types))}
	if last := len(s.Types) - 1; s.Types[last].Opaque && g.oneIn(2) {
		c.Column = last
	}
	t := s.Types[c.Column]
	choices := []string{"COUNT"}
	if t.Comparable() {
		choices = append(choices, "MIN", "MAX")
	}
	if t.Comparable() && ordered {
		choices = append(choices, "FIRST_VALUE", "LAST_VALUE")
	}
	if t.Comparable() && (ordered || wraps) && t.Is(model.String, model.Int, model.BigInt) {
		choices = append(choices, "ARRAY_AGG")
		if t.Is(model.String) {
			choices = append(choices, "COLLECT", "LISTAGG", "COLLECT")
		} else {
			choices = append(choices, "ARRAY_AGG")
		}
	}
	if t.Bits() > 0 || t.Is(model.Decimal) && t.Precision <= 20 {
		choices = append(choices, "SUM", "SUM", "AVG")
	}
	if t.Is(model.Double) && t.Precision == smallDouble.Precision {
		choices = []string{"SUM", "AVG", "VAR_POP", "VAR_SAMP", "STDDEV_POP", "STDDEV_SAMP", "PERCENTILE"}
		c.Function = pick(g, choices...)
		return c, inexact
	}
	c.Function = pick(g, choices...)
	c.Distinct = t.Comparable() && slices.Contains([]string{"COUNT", "SUM", "AVG"}, c.Function) && g.oneIn(3) ||
		wraps && (c.Function == "LISTAGG" || c.Function == "ARRAY_AGG") && g.oneIn(2)
	switch c.Function {
	case "COUNT":
		if !c.Distinct && g.oneIn(2) {
			c.Column = -1
		}
		return c, bigint
	case "SUM", "AVG":
		if t.Is(model.Decimal) {
			if t.Precision = 38; c.Function == "AVG" {
				t.Scale = max(t.Scale, 6)
			}
		} else if c.Function == "SUM" && !g.c.Options.Wraps {
			t = bigint
		}
	case "ARRAY_AGG":
		c.Unordered, t = !ordered, model.Type{Kind: model.Array, Fields: []model.Type{t}}
	case "COLLECT":
		t = model.Type{Kind: model.Multiset, Fields: []model.Type{t}}
	case "LISTAGG":
		if c.Unordered = !ordered; c.Unordered {
			t = integer
		}
	}
	return c, t
}

// withWindowFunctions applies the OVER window r with some calls. Functions of later rows require lookAhead.
func (g *generator) withWindowFunctions(s stream, r model.Relation, lookAhead bool) stream {
	var types []model.Type
	for range 1 + g.IntN(3) {
		c, t := g.aggregateCall(s, r.Kind == "ROWS", false)
		if (g.scale > 1 || g.hasWideKeys()) && slices.Contains([]string{"ARRAY_AGG", "COLLECT", "LISTAGG"}, c.Function) { // their changelog has cubic size
			c, t = model.Call{Function: "COUNT", Column: -1}, bigint
		}
		if r.Size == 0 && g.oneIn(3) {
			choices := []string{"RANK", "DENSE_RANK"}
			if r.Kind == "ROWS" {
				choices = []string{"ROW_NUMBER", "LAG", "LEAD"}
			}
			if lookAhead {
				choices = append(choices, "PERCENT_RANK", "CUME_DIST")
			}
			switch c, t = (model.Call{Function: pick(g, choices...), Column: -1}), bigint; c.Function {
			case "LAG", "LEAD":
				if c.Column = g.IntN(len(s.Types)); !lookAhead {
					c.Function = "LAG"
				}
				t = s.Types[c.Column]
			case "PERCENT_RANK", "CUME_DIST":
				t = inexact
			}
		}
		r.Calls, types = append(r.Calls, c), append(types, t)
	}
	return s.then(r, types...)
}

// longAggregate aggregates strings above the limit for keys, which requires append-only input.
func (g *generator) longAggregate(int) stream {
	s := g.measured(g.source(0))
	c, t := model.Call{Function: pick(g, "MIN", "MAX", "LISTAGG"), Column: len(s.Types) - 1}, wide
	if c.Function == "LISTAGG" {
		c.Unordered, t = true, integer
	} else if s.ordered && g.oneIn(2) {
		c.Function = pick(g, "FIRST_VALUE", "LAST_VALUE")
	}
	s = grouped(s, []int{model.Group}, c)
	s.Types[1] = t
	return s
}
