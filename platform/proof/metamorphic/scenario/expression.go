package scenario

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// columnsOf returns the columns whose types satisfy a condition.
func columnsOf(types []model.Type, wanted func(model.Type) bool) []int {
	return slices.DeleteFunc(model.Sequence(len(types)), func(i int) bool { return !wanted(types[i]) })
}

func (s stream) column(i int) *model.Expr { return model.Column(i, s.Types[i]) }

// isLocal reports whether constants and functions of a type depend on a time zone, which the model does not implement.
func (g *generator) isLocal(t model.Type) bool {
	return t.Is(model.TimestampLTZ) && g.c.Options.Zone != ""
}

// literal returns a constant, preferably one that occurs in the stream.
func (g *generator) literal(s stream, t model.Type) *model.Expr {
	if !t.Comparable() || g.isLocal(t) {
		return model.Literal(t, nil)
	}
	if same := columnsOf(s.Types, t.Equal); len(same) > 0 && len(s.sample) > 0 {
		if v := pick(g, s.sample...)[pick(g, same...)]; v != nil {
			return model.Literal(t, v)
		}
	}
	return model.Literal(t, g.nonNull(t))
}

// expr returns an expression of exactly the type t, which fails only if it overflows.
func (g *generator) expr(s stream, t model.Type, depth int) *model.Expr {
	same := columnsOf(s.Types, t.Equal)
	if t.Kind == model.Boolean && (len(same) == 0 || g.oneIn(2)) {
		return g.predicate(s, depth-1)
	}
	if depth > 0 && t.Comparable() || len(same) == 0 && depth >= 0 {
		if e := g.compound(s, t, depth-1); e != nil {
			return e
		}
	}
	if len(same) > 0 {
		return s.column(pick(g, same...))
	}
	return g.literal(s, t)
}

// compound returns a call with the result type t, or nil.
func (g *generator) compound(s stream, t model.Type, depth int) *model.Expr {
	of := func(t model.Type) *model.Expr { return g.expr(s, t, depth) }
	var choices []*model.Expr
	add := func(op string, args ...*model.Expr) { choices = append(choices, model.Apply(op, t, args...)) }
	if t.Comparable() && depth >= 0 {
		add("case", g.predicate(s, depth), of(t), g.literal(s, t))
		add(pick(g, "coalesce", "nullif"), of(t), g.literal(s, t))
	}
	for i, c := range s.Types {
		switch {
		case c.Opaque || t.Opaque:
		case c.Is(model.Array) && c.Fields[0].Equal(t):
			add("second", s.column(i))
		case c.Is(model.Struct) && c.Fields[0].Equal(t):
			add("field", s.column(i))
		case c.Is(model.Map) && c.Fields[1].Equal(t):
			add("entry", s.column(i), model.Literal(text, "a"))
		case c.Is(model.Array) && t.Is(model.Int):
			add("size", s.column(i))
		case c.Is(model.String) && t.Is(model.Int):
			add(pick(g, "length", "try_cast"), s.column(i))
		case c.Bits() > 0 && (t.Bits() > 0 || t.Is(model.String, model.Double) || t.Is(model.Decimal) && t.Precision-t.Scale >= 19):
			add("cast", s.column(i))
		case c.Is(model.Decimal) && t.Is(model.Decimal) && c.Precision-c.Scale < t.Precision-t.Scale:
			add("cast", s.column(i))
		case c.Is(model.Timestamp, model.TimestampLTZ) && c.Equal(t) && !g.isLocal(t):
			add("minute", s.column(i))
		case c.Is(model.Double) && c.Equal(t):
			add("negate", s.column(i))
		}
	}
	switch {
	case depth < 0 || t.Opaque:
	case t.Bits() > 0:
		add(pick(g, "+", "-", "*", "guarded /"), of(t), pick(g, of(t), g.literal(s, t)))
	case t.Is(model.String):
		add("concat", of(t), of(t))
		add("prefix", of(t))
	}
	if len(choices) == 0 {
		return nil
	}
	return pick(g, choices...)
}

// anyExpr returns an expression of any type, which fails only if it overflows.
func (g *generator) anyExpr(s stream) *model.Expr {
	decimals := columnsOf(s.Types, func(t model.Type) bool { return t.Is(model.Decimal) && t.Precision <= 18 })
	t := pick(g, pick(g, s.Types...), pick(g, s.Types...), integer, text, boolean, double)
	switch {
	case len(decimals) > 0 && g.oneIn(3):
		a, b, op := s.column(pick(g, decimals...)), s.column(pick(g, decimals...)), pick(g, "+", "-", "*")
		t = model.Type{Kind: model.Decimal, Scale: max(a.Type.Scale, b.Type.Scale)}
		if t.Precision = max(a.Type.Precision-a.Type.Scale, b.Type.Precision-b.Type.Scale) + 1 + t.Scale; op == "*" {
			t.Precision, t.Scale = a.Type.Precision+b.Type.Precision+1, a.Type.Scale+b.Type.Scale
		}
		return model.Apply(op, t, a, b)
	case t.Comparable() && g.oneIn(8):
		return model.Apply("array", model.Type{Kind: model.Array, Fields: []model.Type{t}}, g.expr(s, t, 0), g.expr(s, t, 1))
	}
	return g.expr(s, t, 1+g.IntN(2))
}

// failing returns an integer expression that fails for some rows.
func (g *generator) failing(s stream) *model.Expr {
	if g.oneIn(3) {
		return model.Apply("cast", integer, model.Apply("case", text, g.predicate(s, 0), model.Literal(text, "7"), g.expr(s, text, 0)))
	}
	return model.Apply("/", integer, model.Literal(integer, int64(12)), g.expr(s, integer, 0))
}

func (g *generator) predicate(s stream, depth int) *model.Expr {
	if depth > 0 && g.oneIn(2) {
		if g.oneIn(4) {
			return model.Apply("not", boolean, g.predicate(s, depth-1))
		}
		return model.Apply(pick(g, "and", "or", "or"), boolean, g.predicate(s, depth-1), g.predicate(s, depth-1))
	}
	candidates := columnsOf(s.Types, model.Type.Comparable)
	if len(candidates) == 0 || g.oneIn(10) {
		return model.Apply("not", boolean, model.Apply("is null", boolean, s.column(g.IntN(len(s.Types)))))
	}
	left := s.column(pick(g, candidates...))
	t := left.Type
	if depth > 0 && !t.Is(model.Boolean) {
		left = g.expr(s, t, depth)
	}
	switch {
	case t.Is(model.String) && g.oneIn(4):
		return model.Apply("like", boolean, left)
	case g.oneIn(8):
		return model.Apply("in", boolean, left, g.literal(s, t), g.literal(s, t))
	}
	right := g.literal(s, t)
	if g.oneIn(3) {
		right = s.column(pick(g, columnsOf(s.Types, func(other model.Type) bool { return comparableWith(t, other) })...))
	}
	return model.Apply(pick(g, "=", "<>", "<>", "<", "<=", ">", ">=", ">=", "same"), boolean, left, right)
}

func comparableWith(a, b model.Type) bool {
	return a.Comparable() && (a.Equal(b) || a.Exact() && b.Exact())
}

func and(a, b *model.Expr) *model.Expr {
	if a == nil {
		return b
	}
	return model.Apply("and", boolean, a, b)
}
