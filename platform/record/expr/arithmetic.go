package expr

import (
	"math"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

type number interface{ int64 | float64 }

func add[T number](dst, a, b []T, sel []int32) {
	if sel == nil {
		a, b = a[:len(dst)], b[:len(dst)]
		for i := range dst {
			dst[i] = a[i] + b[i]
		}
		return
	}
	for _, i := range sel {
		dst[i] = a[i] + b[i]
	}
}

func subtract[T number](dst, a, b []T, sel []int32) {
	if sel == nil {
		a, b = a[:len(dst)], b[:len(dst)]
		for i := range dst {
			dst[i] = a[i] - b[i]
		}
		return
	}
	for _, i := range sel {
		dst[i] = a[i] - b[i]
	}
}

func multiply[T number](dst, a, b []T, sel []int32) {
	if sel == nil {
		a, b = a[:len(dst)], b[:len(dst)]
		for i := range dst {
			dst[i] = a[i] * b[i]
		}
		return
	}
	for _, i := range sel {
		dst[i] = a[i] * b[i]
	}
}

// arithmetic is the kernel of + - * / and %. Its arguments have the storage of the result.
func arithmetic(op byte) kernel {
	return func(e *Eval, u *unit, sel []int32) {
		a, b := e.value(u.args[0], sel), e.value(u.args[1], sel)
		u.out.both(a.Valid, b.Valid, e.rows)
		switch u.storage {
		case inReals:
			reals(op, u.out.Reals, a.Reals, b.Reals, sel)
		case inWides:
			wides(e, op, u, a, b, sel)
		default:
			integers(e, op, u, a, b, sel)
		}
		narrow(u, sel)
	}
}

func reals(op byte, dst, a, b []float64, sel []int32) {
	if sel == nil && (op == '+' || op == '-' || op == '*') {
		n := byLanes(op, dst, a, b)
		dst, a, b = dst[n:], a[n:], b[n:]
	}
	switch op {
	case '+':
		add(dst, a, b, sel)
	case '-':
		subtract(dst, a, b, sel)
	case '*':
		multiply(dst, a, b, sel)
	case '/':
		if sel == nil {
			for i := range dst {
				dst[i] = a[i] / b[i]
			}
		}
		for _, i := range sel {
			dst[i] = a[i] / b[i]
		}
	case '%':
		if sel == nil {
			for i := range dst {
				dst[i] = math.Mod(a[i], b[i])
			}
		}
		for _, i := range sel {
			dst[i] = math.Mod(a[i], b[i])
		}
	}
}

func integers(e *Eval, op byte, u *unit, a, b *Vector, sel []int32) {
	dst := u.out.Ints
	switch op {
	case '+':
		add(dst, a.Ints, b.Ints, sel)
	case '-':
		subtract(dst, a.Ints, b.Ints, sel)
	case '*':
		multiply(dst, a.Ints, b.Ints, sel)
	default:
		if divideSmall(op, dst, a.Ints, b.Ints, e.listed(sel)) {
			return
		}
		e.each(sel, func(i int32) {
			divisor := b.Ints[i]
			switch {
			case divisor == 0:
				if !u.out.Null(i) {
					e.fail(i, "division by zero")
				}
				dst[i] = 0
			case op == '/':
				dst[i] = a.Ints[i] / divisor
			default:
				dst[i] = a.Ints[i] % divisor
			}
		})
	}
}

// divideSmall computes quotients or remainders in 32 bits, which is several times faster on many CPUs. It returns false
// if an operand is negative or too large, or a divisor is zero.
func divideSmall(op byte, dst, a, b []int64, rows []int32) bool {
	for _, i := range rows {
		switch x, y := a[i], b[i]; {
		case (x|y)>>32 != 0 || y == 0:
			return false
		case op == '/':
			dst[i] = int64(uint32(x) / uint32(y))
		default:
			dst[i] = int64(uint32(x) % uint32(y))
		}
	}
	return true
}

// wides computes decimals. A result with more digits than its type is NULL, as in Flink, or an error if the type is NOT
// NULL.
func wides(e *Eval, op byte, u *unit, a, b *Vector, sel []int32) {
	scale := u.node.Type.Scale
	s1, s2 := u.args[0].node.Type.Scale, u.args[1].node.Type.Scale
	if op == '*' && s1+s2 == scale && smallProducts(u, a, b, e.listed(sel)) || (op == '+' || op == '-') && smallSums(op, u, a, b, e.listed(sel)) {
		return
	}
	own := false
	e.each(sel, func(i int32) {
		if u.out.Null(i) {
			return
		}
		v, ok, zero := wide(op, a.Wides[i], b.Wides[i], s1, s2, scale)
		if ok && v.Fits(u.node.Type.Precision) {
			u.out.Wides[i] = v
			return
		}
		if zero {
			e.fail(i, "division by zero")
		} else if !u.node.Type.Nullable {
			e.fail(i, "numeric overflow: the result does not fit in %s", u.node.Type.Plain())
		}
		if !own { // the bitmap may be an argument's
			own = true
			u.out.ownValid(e.rows)
		}
		u.out.setNull(i)
	})
}

// wide applies an operator to two decimals. It reports whether the result fits in 128 bits, and whether the divisor is zero.
func wide(op byte, a, b int128.Int, s1, s2, scale int) (v int128.Int, ok, zero bool) {
	if (op == '/' || op == '%') && b.Sign() == 0 {
		return v, false, true
	}
	if v, ok = within128Bits(op, a, b, s1, s2, scale); !ok {
		v, ok = beyond128Bits(op, a, b, s1, s2, scale)
	}
	return v, ok, false
}

// within128Bits returns false if an intermediate value overflows.
func within128Bits(op byte, a, b int128.Int, s1, s2, scale int) (v int128.Int, ok bool) {
	switch op {
	case '*':
		if v, ok = a.Mul(b); ok {
			v, ok = v.Rescale(s1+s2, scale)
		}
		return v, ok
	case '/':
		if scale < s1-s2 {
			return v, false
		}
		return a.DivRound(b, scale-s1+s2)
	}
	common := max(s1, s2)
	a, okA := a.Rescale(s1, common)
	b, okB := b.Rescale(s2, common)
	if !okA || !okB {
		return v, false
	}
	switch op {
	case '+':
		v, ok = a.Add(b)
	case '-':
		v, ok = a.Sub(b)
	default:
		_, v = a.QuoRem(b)
		ok = true
	}
	if ok {
		v, ok = v.Rescale(common, scale)
	}
	return v, ok
}

// ownValid makes the result's bitmap writable.
func (v *Vector) ownValid(n int) {
	old := v.Valid
	if old != nil && len(v.valid) > 0 && &old[0] == &v.valid[0] {
		return
	}
	own := v.allValid(n)
	if old != nil {
		copy(own, old[:words(n)])
	}
}

// narrow reduces a result to the width of its type: integers wrap, FLOAT rounds.
func narrow(u *unit, sel []int32) {
	switch u.node.Type.Kind {
	case sqltype.TinyInt:
		wrap(u.out.Ints, sel, 56)
	case sqltype.SmallInt:
		wrap(u.out.Ints, sel, 48)
	case sqltype.Int:
		wrap(u.out.Ints, sel, 32)
	case sqltype.Float:
		if sel == nil {
			for i, v := range u.out.Reals {
				u.out.Reals[i] = float64(float32(v))
			}
		}
		for _, i := range sel {
			u.out.Reals[i] = float64(float32(u.out.Reals[i]))
		}
	}
}

func wrap(v []int64, sel []int32, shift uint) {
	if sel == nil {
		for i, x := range v {
			v[i] = x << (shift & 63) >> (shift & 63)
		}
		return
	}
	for _, i := range sel {
		v[i] = v[i] << (shift & 63) >> (shift & 63)
	}
}

// negate is the kernel of unary minus.
func negate(e *Eval, u *unit, sel []int32) {
	a := e.value(u.args[0], sel)
	u.out.Valid = a.Valid
	switch u.storage {
	case inReals:
		e.each(sel, func(i int32) { u.out.Reals[i] = -a.Reals[i] })
	case inWides:
		e.each(sel, func(i int32) { u.out.Wides[i] = a.Wides[i].Neg() })
	default:
		dst, src := u.out.Ints, a.Ints
		for _, i := range e.listed(sel) {
			dst[i] = -src[i]
		}
	}
	narrow(u, sel)
}
