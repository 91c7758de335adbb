package expr

import (
	"math"
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// pgComparisons are comparisons, conditional expressions and array operations.
func pgComparisons() map[string]pgFunction {
	unified := func(p *pgBinder, a []*Node) *Node { return p.call(p.name, p.unify(a)...) }
	logical := func(p *pgBinder, a []*Node) *Node { return p.as(a[0], boolean) }
	out := map[string]pgFunction{
		"CONDITION":  {least: 1, most: 1, bind: logical},
		"UNIFY":      {least: 2, most: 2, bind: func(p *pgBinder, a []*Node) *Node { return p.unify(a)[0] }},
		"COMPARABLE": {least: 2, most: 2, bind: func(p *pgBinder, a []*Node) *Node { return p.comparable(a)[0] }},
		"COALESCE":   {least: 1, most: -1, bind: unified},
		"NULLIF": {least: 2, most: 2, bind: func(p *pgBinder, a []*Node) *Node {
			value := p.resolve(a[0], a[1].Type)
			if other := a[1].Type.Kind; !value.Type.Kind.Approximate() && other.Numeric() && !other.Integer() && other != value.Type.Kind {
				value = p.comparable(a)[0]
			}
			return p.call("CASE", p.call(PostgresPrefix+"=", a...), NullOf(value.Type), value)
		}},
		"FLOAT KEY": {least: 1, most: 1, bind: func(p *pgBinder, a []*Node) *Node { return p.node(long, a...) }, run: floatKey},
		"IN":        {least: 2, most: -1, bind: bindPgIn},
		"CASE":      {least: 3, most: -1, bind: bindPgCase},
		"GREATEST":  pgExtreme(1),
		"LEAST":     pgExtreme(-1),
		"ARRAY": {most: -1, bind: func(p *pgBinder, a []*Node) *Node {
			if len(a) == 0 {
				return Text("{}")
			}
			if slices.ContainsFunc(a, func(n *Node) bool { return n.Type.Kind == sqltype.Array }) {
				return p.fail("multidimensional arrays are not supported")
			}
			return p.call("ARRAY", p.unify(a)...)
		}},
		"ANY": {least: 3, most: 3, bind: bindQuantified, run: quantified(true), nulls: true},
		"ALL": {least: 3, most: 3, bind: bindQuantified, run: quantified(false), nulls: true},
		"ARRAY_LENGTH": {least: 2, most: 2, bind: func(p *pgBinder, a []*Node) *Node {
			size := p.call("CARDINALITY", a[0])
			return p.call("CASE", p.call("=", p.as(a[1], integer), Integer(1)), p.call("NULLIF", size, Integer(0)), NullOf(integer))
		}},
	}
	for _, name := range []string{"=", "<>", "<", "<=", ">", ">="} {
		out[name] = pgFunction{least: 2, most: 2, bind: bindPgComparison, run: func(c *pgCall, a []Constant) (Constant, error) {
			return Constant{Int: int64(truth(satisfies(name, pgOrder(c.arg(0), &a[0], &a[1]))))}, nil
		}}
	}
	for name, equal := range map[string]bool{"IS DISTINCT FROM": false, "IS NOT DISTINCT FROM": true} {
		out[name] = pgFunction{least: 2, most: 2, nulls: true, bind: bindPgComparison, run: func(c *pgCall, a []Constant) (Constant, error) {
			return Constant{Int: int64(truth((pgOrder(c.arg(0), &a[0], &a[1]) == 0) == equal))}, nil
		}}
	}
	return out
}

// comparable converts the operands of a comparison. PostgreSQL compares real with any other
// numeric type as double precision.
func (p *pgBinder) comparable(a []*Node) []*Node {
	x, y := p.resolve(a[0], a[1].Type), p.resolve(a[1], a[0].Type)
	if kx, ky := x.Type.Kind, y.Type.Kind; kx != ky && kx.Numeric() && ky.Numeric() && (kx.Approximate() || ky.Approximate()) {
		x, y = p.cast(x, double), p.cast(y, double)
	}
	return p.unify([]*Node{x, y})
}

func bindPgComparison(p *pgBinder, a []*Node) *Node {
	a = p.comparable(a)
	// Equality between columns stays a plain comparison, which the planner turns into a join key.
	join := p.name == "=" && a[0].Op == OpColumn && a[1].Op == OpColumn && a[0].Name != a[1].Name
	switch kind := a[0].Type.Kind; {
	case kind.Approximate() && join:
		return p.call("=", p.call(PostgresPrefix+"FLOAT KEY", a[0]), p.call(PostgresPrefix+"FLOAT KEY", a[1]))
	case kind.Approximate(), kind == sqltype.Array, kind == sqltype.Row:
		return p.node(boolean, a...)
	}
	return p.call(p.name, a...)
}

// floatKey returns an integer that is the same for all floating-point values that PostgreSQL considers equal.
func floatKey(_ *pgCall, a []Constant) (Constant, error) {
	return Constant{Int: int64(math.Float64bits(sqlvalue.CanonicalFloat(a[0].Real)))}, nil
}

// bindPgIn binds value, constant, ... Several constants are converted to the common type of all operands, so that 0.1 is
// compared with a real as a real.
func bindPgIn(p *pgBinder, a []*Node) *Node {
	if len(a) == 2 {
		return p.call(PostgresPrefix+"=", a...)
	}
	if slices.ContainsFunc(a, func(n *Node) bool { return n.Type.Kind.Approximate() }) {
		copy(a[1:], p.unify(a)[1:])
	}
	alternatives := make([]*Node, len(a)-1)
	for i, item := range a[1:] {
		alternatives[i] = p.call(PostgresPrefix+"=", a[0], item)
	}
	return PackLists(p.call("OR", alternatives...))
}

func satisfies(operator string, order int) bool {
	c := comparisons[operator]
	if c.swap {
		order = -order
	}
	return c.holds(order)
}

// pgOrder compares two values of one type. PostgreSQL uses the total order for all comparisons.
func pgOrder(t sqltype.Type, a, b *Constant) int { return sqlvalue.Compare(&t, a, b) }

// bindPgCase binds condition, value, ..., value.
func bindPgCase(p *pgBinder, a []*Node) *Node {
	last := len(a) - 1
	values := []*Node{a[last]}
	for i := 1; i < last; i += 2 {
		values = append(values, a[i])
	}
	values = p.unify(values)
	a[last] = values[0]
	for i := 1; i < last; i += 2 {
		a[i-1], a[i] = p.as(a[i-1], boolean), values[i/2+1]
	}
	return p.call("CASE", a...)
}

// pgExtreme is GREATEST or LEAST, which ignore NULL.
func pgExtreme(sign int) pgFunction {
	return pgFunction{least: 1, most: -1, nulls: true,
		bind: func(p *pgBinder, a []*Node) *Node {
			if a = p.unify(a); a[0].Type.Kind.Nested() {
				return p.mismatch(a...)
			}
			return p.node(a[0].Type, a...)
		},
		run: func(c *pgCall, a []Constant) (Constant, error) {
			best := &a[0]
			for i := range a {
				if !a[i].Null && (best.Null || pgOrder(c.Type, &a[i], best)*sign > 0) {
					best = &a[i]
				}
			}
			return *best, nil
		}}
}

// bindQuantified binds operator, value, array.
func bindQuantified(p *pgBinder, a []*Node) *Node {
	value, array := a[1], a[2]
	if untyped(array) {
		value = p.resolve(value, text)
		elements := []*Node{NullOf(value.Type)}
		if !array.IsNull() {
			parts, err := parsePgArray(array.Value.Text)
			if err != nil {
				return p.fail("%w", err)
			}
			for _, part := range parts {
				if !part.Null {
					elements = append(elements, Text(part.Text))
				}
			}
		}
		element := p.unify(elements)[0].Type.Null()
		array = p.cast(array, sqltype.Type{Kind: sqltype.Array, Elem: &element})
	}
	if array.Type.Kind != sqltype.Array || array.Type.Elem.Kind.Nested() {
		return p.fail("%s requires an array of scalar values, got %s", p.name, pgTypeName(array.Type))
	}
	value = p.comparable([]*Node{value, NullOf(*array.Type.Elem)})[0]
	element := value.Type.Null()
	return p.node(boolean, a[0], value, p.cast(array, sqltype.Type{Kind: sqltype.Array, Elem: &element}))
}

// quantified evaluates ANY, which one true comparison decides, or ALL, which one false comparison decides.
func quantified(decisive bool) pgKernel {
	return func(c *pgCall, a []Constant) (Constant, error) {
		out := Constant{Int: int64(truth(!decisive)), Null: a[2].Null}
		for i := range a[2].Parts {
			switch element := &a[2].Parts[i]; {
			case element.Null || a[1].Null:
				out.Null = true
			case satisfies(a[0].Text, pgOrder(c.arg(1), &a[1], element)) == decisive:
				return Constant{Int: int64(truth(decisive))}, nil
			}
		}
		return out, nil
	}
}
