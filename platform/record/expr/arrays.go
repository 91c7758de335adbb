package expr

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// arrays checks that the first n arguments are arrays.
func (b *binding) arrays(n int) error {
	for i, a := range b.args[:n] {
		if a.Type.Kind != sqltype.Array {
			return fmt.Errorf("argument %d of %s has type %s, expected an array", i+1, b.name, a.Type.Plain())
		}
	}
	return nil
}

func bindArray(b *binding) (sqltype.Type, error) {
	t := sqltype.Type{Kind: sqltype.Array, Elem: &sqltype.Type{Nullable: true}}
	if len(b.args) == 0 {
		return t, fmt.Errorf("cannot infer the type of an empty ARRAY; use a non-empty array")
	}
	elem, err := b.common(0, 1)
	if elem.Kind == sqltype.Null {
		return t, fmt.Errorf("cannot infer the type of an ARRAY from untyped NULLs; CAST one element")
	}
	elem.Nullable = b.nullable()
	t.Elem = &elem
	return t, err
}

// bindElement binds functions that return one element. The result is nullable only if the array or its elements are.
func bindElement(b *binding) (sqltype.Type, error) {
	if err := b.arrays(1); err != nil {
		return integer, err
	}
	a := b.args[0]
	return a.Type.Elem.Or(a.Type.Nullable || a.Type.Elem.Nullable), nil
}

// bindExtremeElement binds the least or greatest element, which is NULL for an empty array.
func bindExtremeElement(b *binding) (sqltype.Type, error) {
	t, err := bindElement(b)
	if err == nil && t.Kind.Nested() {
		err = fmt.Errorf("values of type %s cannot be ordered", t.Plain())
	}
	return t.Null(), err
}

func bindSameArray(b *binding) (sqltype.Type, error) {
	t := b.args[0].Type
	err := b.arrays(1)
	for i := 1; i < len(b.args) && err == nil; i++ {
		err = b.want(i, integer)
	}
	return t.Or(b.nullable()), err
}

// bindArrays binds functions of several arrays, whose elements get one type.
func bindArrays(b *binding) (sqltype.Type, error) {
	if err := b.arrays(len(b.args)); err != nil {
		return integer, err
	}
	t, err := b.common(0, 1)
	return t.Or(b.nullable()), err
}

// bindWithElement casts a value to the element type of an array, which must be able to hold it.
func bindWithElement(b *binding) (sqltype.Type, error) {
	t := b.args[0].Type
	if err := b.arrays(1); err != nil {
		return t, err
	}
	elem, value := *t.Elem, b.args[1].Type
	common, ok := sqltype.Common(elem, value)
	if !ok || common.Kind != elem.Kind && !elem.Kind.Text() && !elem.Kind.Blob() {
		return t, fmt.Errorf("%s: an array of %s cannot contain %s", b.name, elem.Plain(), value.Plain())
	}
	t.Elem = new(b.coercion.Widened(elem, b.args[1]))
	return t, b.castCollection(t, *t.Elem)
}

// castCollection casts an array or map, and the element or key that follows it.
func (b *binding) castCollection(collection, part sqltype.Type) (err error) {
	if b.args[0], err = Cast(b.args[0], collection, b.zone); err == nil {
		b.args[1], err = Cast(b.args[1], part.Or(b.args[1].Type.Nullable), b.zone)
	}
	return err
}

func bindGrown(b *binding) (sqltype.Type, error) {
	t, err := bindWithElement(b)
	if err == nil {
		elem := t.Elem.Or(t.Elem.Nullable || b.args[1].Type.Nullable)
		t.Elem, t.Nullable = &elem, b.nullable()
	}
	return t, err
}

// grown prepends an element (at is 1, and the array is the second argument) or appends it.
func (u *unit) grown(e *Eval, i int32, a []*Vector, at int) {
	if a[0].Null(i) {
		u.null(e, i)
		return
	}
	old := a[0].Items[i].Parts
	out := e.parts(len(old) + 1)
	copy(out[at:], old)
	out[(1-at)*len(old)] = a[1].item(u.args[1].storage, i)
	u.out.Items[i] = Constant{Parts: out}
}

func holds(element *sqltype.Type, list []Constant, v *Constant) bool {
	return slices.ContainsFunc(list, func(c Constant) bool { return sqlvalue.Equal(element, &c, v) })
}

// filter keeps some elements, and removes duplicates if once is set.
func (u *unit) filter(e *Eval, i int32, from []Constant, keep func(*Constant) bool, once bool) {
	out := e.parts(len(from))[:0]
	for n := range from {
		if keep(&from[n]) && (!once || !holds(u.node.Type.Elem, out, &from[n])) {
			out = append(out, from[n])
		}
	}
	u.out.Items[i] = Constant{Parts: out}
}

func slice(_ *Eval, u *unit, i int32, a []*Vector) {
	parts := a[0].Items[i].Parts
	n := int64(len(parts))
	place := func(at int64) int64 {
		if at < 0 {
			return at + n + 1
		}
		return at
	}
	from, to := max(1, place(a[1].Ints[i])), n
	if len(a) == 3 {
		if to = place(a[2].Ints[i]); to == 0 { // Flink treats position 0 as 1
			to = 1
		}
		to = min(to, n)
	}
	u.out.Items[i] = Constant{}
	if from <= to {
		u.out.Items[i].Parts = parts[from-1 : to]
	}
}

func sorted(_ *Eval, u *unit, i int32, a []*Vector) {
	up := len(a) < 2 || a[1].Bools[i]
	nullsFirst := up
	if len(a) == 3 {
		nullsFirst = a[2].Bools[i]
	}
	out := slices.Clone(a[0].Items[i].Parts)
	slices.SortStableFunc(out, func(x, y Constant) int {
		order := sqlvalue.Compare(u.node.Type.Elem, &x, &y)
		if x.Null != y.Null {
			if nullsFirst {
				return -order
			}
			return order
		}
		if up {
			return order
		}
		return -order
	})
	u.out.Items[i] = Constant{Parts: out}
}

func extremeOf(sign int) rowKernel {
	return func(e *Eval, u *unit, i int32, a []*Vector) {
		best := Constant{Null: true}
		for _, v := range a[0].Items[i].Parts {
			if !v.Null && (best.Null || sign*sqlvalue.Compare(&u.node.Type, &v, &best) > 0) {
				best = v
			}
		}
		u.give(e, i, &best)
	}
}

func joinItems(e *Eval, u *unit, i int32, a []*Vector) {
	start := len(e.bytes)
	first := true
	elem := *u.args[0].node.Type.Elem
	for _, v := range a[0].Items[i].Parts {
		if v.Null && len(a) < 3 {
			continue
		}
		if !first {
			e.bytes = append(e.bytes, a[1].Texts[i]...)
		}
		first = false
		if v.Null {
			e.bytes = append(e.bytes, a[2].Texts[i]...)
			continue
		}
		e.bytes = appendItem(e.bytes, elem, &v)
	}
	u.out.Texts[i] = e.keepText(start)
}
