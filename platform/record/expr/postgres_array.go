package expr

import (
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// pgArrays are the functions of an array and an element. Unlike Flink's, they treat a NULL element as a value.
func pgArrays() map[string]pgFunction {
	matches := func(c *pgCall, v *Constant) func(Constant) bool {
		return func(element Constant) bool { return pgOrder(c.arg(1), &element, v) == 0 }
	}
	return map[string]pgFunction{
		"ARRAY_POSITION": pgArrayFunction(0, &integer, func(c *pgCall, a []Constant) Constant {
			at := slices.IndexFunc(a[0].Parts, matches(c, &a[1]))
			return Constant{Int: int64(at) + 1, Null: at < 0}
		}),
		"ARRAY_REMOVE": pgArrayFunction(0, nil, func(c *pgCall, a []Constant) Constant {
			return Constant{Parts: slices.DeleteFunc(slices.Clone(a[0].Parts), matches(c, &a[1])), Null: a[0].Null}
		}),
		"ARRAY_APPEND":  pgArrayFunction(0, nil, func(_ *pgCall, a []Constant) Constant { return Constant{Parts: slices.Concat(a[0].Parts, a[1:])} }),
		"ARRAY_PREPEND": pgArrayFunction(1, nil, func(_ *pgCall, a []Constant) Constant { return Constant{Parts: slices.Concat(a[1:], a[0].Parts)} }),
	}
}

// pgArrayFunction defines a function whose argument at the given index is an array. The kernel receives the array first,
// and then the element. If result is nil, the function returns an array.
func pgArrayFunction(arrayAt int, result *sqltype.Type, kernel func(*pgCall, []Constant) Constant) pgFunction {
	bind := func(p *pgBinder, a []*Node) *Node {
		array, element := a[arrayAt], a[1-arrayAt]
		if array.Type.Kind != sqltype.Array {
			if arrayAt == 1 && element.Type.Kind == sqltype.Array { // Flink's order of arguments, which PostgreSQL rejects
				return p.call(p.name, a...)
			}
			return p.mismatch(a...)
		}
		if array.Type.Elem.Kind.Nested() {
			return p.mismatch(a...)
		}
		element = p.resolve(element, *array.Type.Elem)
		common := p.common(*array.Type.Elem, element.Type).Null()
		arrayType := sqltype.Type{Kind: sqltype.Array, Elem: &common, Nullable: true}
		if array, element = p.cast(array, arrayType), p.cast(element, common); result != nil {
			return p.node(*result, array, element)
		}
		return p.node(arrayType, array, element)
	}
	return pgFunction{least: 2, most: 2, nulls: true, bind: bind, run: func(c *pgCall, a []Constant) (Constant, error) {
		if a[0].Null {
			a[0].Parts = nil
		}
		return kernel(c, a), nil
	}}
}
