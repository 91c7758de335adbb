package expr

import (
	"cmp"

	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// comparison is one of the six comparisons. Those that differ only in operand order share a kernel.
type comparison struct {
	swap   bool
	negate bool
	equal  bool // otherwise less than
}

var comparisons = map[string]comparison{
	"=": {equal: true}, "<>": {equal: true, negate: true},
	"<": {}, ">": {swap: true}, ">=": {negate: true}, "<=": {swap: true, negate: true},
}

// holds returns the result of the comparison for an ordering. NaN is unordered and equals nothing.
func (c comparison) holds(order int) bool {
	if c.equal {
		return (order == 0) != c.negate
	}
	return (order < 0) != c.negate
}

func equalRows[T comparable](dst []bool, a, b []T, sel []int32, want bool) {
	if sel == nil {
		a, b = a[:len(dst)], b[:len(dst)]
		for i := range dst {
			dst[i] = (a[i] == b[i]) == want
		}
		return
	}
	for _, i := range sel {
		dst[i] = (a[i] == b[i]) == want
	}
}

func lessRows[T cmp.Ordered](dst []bool, a, b []T, sel []int32) {
	if sel == nil {
		a, b = a[:len(dst)], b[:len(dst)]
		for i := range dst {
			dst[i] = a[i] < b[i]
		}
		return
	}
	for _, i := range sel {
		dst[i] = a[i] < b[i]
	}
}

func notLessRows[T cmp.Ordered](dst []bool, a, b []T, sel []int32) {
	if sel == nil {
		a, b = a[:len(dst)], b[:len(dst)]
		for i := range dst {
			dst[i] = a[i] >= b[i]
		}
		return
	}
	for _, i := range sel {
		dst[i] = a[i] >= b[i]
	}
}

func ordered[T cmp.Ordered](c comparison, dst []bool, a, b []T, sel []int32) {
	switch {
	case c.equal:
		equalRows(dst, a, b, sel, !c.negate)
	case c.negate:
		notLessRows(dst, a, b, sel)
	default:
		lessRows(dst, a, b, sel)
	}
}

// compare is the kernel of a comparison as a value.
func compare(op string) kernel {
	c := comparisons[op]
	return func(e *Eval, u *unit, sel []int32) {
		a, b := e.value(u.args[0], sel), e.value(u.args[1], sel)
		u.out.both(a.Valid, b.Valid, e.rows)
		if c.swap {
			a, b = b, a
		}
		switch u.args[0].storage {
		case inInts:
			ordered(c, u.out.Bools, a.Ints, b.Ints, sel)
		case inReals:
			ordered(c, u.out.Bools, a.Reals, b.Reals, sel)
		case inTexts:
			ordered(c, u.out.Bools, a.Texts, b.Texts, sel)
		case inWides:
			e.each(sel, func(i int32) { u.out.Bools[i] = c.holds(a.Wides[i].Cmp(b.Wides[i])) })
		case inBools:
			e.each(sel, func(i int32) { u.out.Bools[i] = c.holds(truth(a.Bools[i]) - truth(b.Bools[i])) })
		case inItems:
			e.each(sel, func(i int32) {
				u.out.Bools[i] = c.holds(truth(!sqlvalue.Equal(&u.args[0].node.Type, &a.Items[i], &b.Items[i])))
			})
		}
	}
}

func truth(b bool) int {
	if b {
		return 1
	}
	return 0
}

// distinct is IS DISTINCT FROM, for which NULL equals NULL and NaN equals NaN, as in keys.
func distinct(want bool) kernel {
	same := compare("=")
	return func(e *Eval, u *unit, sel []int32) {
		same(e, u, sel)
		a, b := &u.args[0].current().out, &u.args[1].current().out
		e.each(sel, func(i int32) {
			nullA, nullB := a.Null(i), b.Null(i)
			equal := u.out.Bools[i]
			switch {
			case nullA || nullB:
				equal = nullA && nullB
			case u.args[0].storage == inReals:
				equal = sqlvalue.CompareFloats(a.Reals[i], b.Reals[i]) == 0
			case u.args[0].node.Type.Kind.Nested():
				equal = sqlvalue.NotDistinct(&u.args[0].node.Type, &a.Items[i], &b.Items[i])
			}
			u.out.Bools[i] = equal != want
		})
		u.out.Valid = nil
	}
}
