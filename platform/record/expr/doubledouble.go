package expr

import "math"

// The functions of package math are sometimes off by one in the last digit, and Pow by more. This file computes with
// twice the precision, so that the error is at most half a unit in the last place.

// twice is a double-double number: the sum of both parts, where low is below the last digit of high.
type twice struct{ high, low float64 }

func sum(a, b float64) twice {
	s := a + b
	t := s - a
	return twice{s, (a - (s - t)) + (b - t)}
}

func product(a, b float64) twice {
	p := a * b
	return twice{p, math.FMA(a, b, -p)}
}

func (a twice) add(b twice) twice {
	s := sum(a.high, b.high)
	return sum(s.high, s.low+a.low+b.low)
}

func (a twice) mul(b twice) twice {
	p := product(a.high, b.high)
	return sum(p.high, p.low+(a.high*b.low+a.low*b.high))
}

func (a twice) div(b twice) twice {
	q := a.high / b.high
	rest := a.add(b.mul(twice{-q, 0}))
	return sum(q, rest.high/b.high)
}

func (a twice) neg() twice { return twice{-a.high, -a.low} }

func (a twice) value() float64 { return a.high + a.low }

var (
	ln2      = twice{0x1.62e42fefa39efp-1, 0x1.abc9e3b39803fp-56}
	perLn10  = twice{0x1.bcb7b1526e50ep-2, 0x1.95355baaafad3p-57}
	quarters = [3]float64{0x1.921fb54442d18p+0, 0x1.1a62633145c07p-54, -0x1.f1976b7ed8fbcp-110} // a quarter turn, pi/2
	series   = factorials()
)

// factorials returns the values 1/n!.
func factorials() (out [24]twice) {
	out[0] = twice{1, 0}
	for n := 1; n < len(out); n++ {
		out[n] = out[n-1].div(twice{float64(n), 0})
	}
	return out
}

// exponential returns e^x, and a power of two by which to multiply it.
func exponential(x twice) (twice, int) {
	const halvings = 6
	k := math.Round(x.high / math.Ln2)
	r := x.add(ln2.mul(twice{-k, 0}))
	r.high, r.low = math.Ldexp(r.high, -halvings), math.Ldexp(r.low, -halvings)
	s := series[11]
	for n := 10; n > 0; n-- {
		s = s.mul(r).add(series[n])
	}
	s = s.mul(r) // e^r - 1
	for range halvings {
		s = s.add(s).add(s.mul(s))
	}
	return s.add(twice{1, 0}), int(k)
}

// logarithm returns the logarithm of a positive number.
func logarithm(x float64) twice {
	near := nearLog(x)
	back, k := exponential(twice{-near, 0})
	fraction, exponent := math.Frexp(x)
	back = back.mul(twice{fraction, 0})
	scale := math.Ldexp(1, k+exponent) // near 1
	back.high, back.low = back.high*scale, back.low*scale
	off := back.add(twice{-1, 0})
	return sum(near, off.value())
}

// nearLog is math.Log, which on amd64 is wrong for subnormal numbers.
func nearLog(x float64) float64 {
	if x > 0 && x < 0x1p-1022 {
		return math.Log(x*0x1p54) - 54*math.Ln2
	}
	return math.Log(x)
}

// full reports whether a result has full precision, so that it can be refined.
func full(v float64) bool { return math.Abs(v) > 1e-290 && math.Abs(v) < 1e290 }

func scaled(v twice, k int) float64 { return math.Ldexp(v.value(), k) }

func exp(x float64) float64 {
	if v := math.Exp(x); !full(v) {
		return v
	}
	v, k := exponential(twice{x, 0})
	return scaled(v, k)
}

func pow(x, y float64) float64 {
	v := math.Pow(x, y)
	if !full(v) || x == 0 || y == 0 || math.IsInf(x, 0) {
		return v
	}
	exact, k := exponential(logarithm(math.Abs(x)).mul(twice{y, 0}))
	return math.Copysign(scaled(exact, k), v)
}

func ln(x float64) float64 {
	if v := nearLog(x); !full(v) || x < 1e-290 {
		return v
	}
	return logarithm(x).value()
}

func log10(x float64) float64 {
	if v := math.Log10(x); !full(v) {
		return v
	}
	return logarithm(x).mul(perLn10).value()
}

// The hyperbolic functions use Java's algorithms, on which the last digits depend.

func sinh(x float64) float64 {
	size := math.Abs(x)
	t := math.Expm1(size)
	switch {
	case size < 1e-5 || size > 700:
		return math.Sinh(x)
	case size < 1:
		t = 2*t - t*t/(t+1)
	case size < 22:
		t += t / (t + 1)
	default:
		t = exp(size)
	}
	return math.Copysign(t/2, x)
}

func cosh(x float64) float64 {
	size := math.Abs(x)
	switch {
	case size > 700 || math.IsNaN(x):
		return math.Cosh(x)
	case size < math.Ln2/2:
		t := math.Expm1(size)
		return 1 + t*t/(2*(1+t))
	}
	t := exp(size)
	return t/2 + 0.5/t
}

func tanh(x float64) float64 {
	size := math.Abs(x)
	switch {
	case size < 1e-5 || size > 22 || math.IsNaN(x):
		return math.Tanh(x)
	case size >= 1:
		return math.Copysign(1-2/(math.Expm1(2*size)+2), x)
	}
	t := math.Expm1(-2 * size)
	return math.Copysign(-t/(t+2), x)
}

// circular returns the sine and cosine, or false if x is too small or too large.
func circular(x float64) (sine, cosine twice, ok bool) {
	if math.Abs(x) < 1e-5 || math.Abs(x) > 1e8 || math.IsNaN(x) {
		return sine, cosine, false
	}
	k := math.Round(x / (math.Pi / 2))
	r := twice{x, 0}
	for _, part := range quarters {
		r = r.add(product(-k, part))
	}
	square := r.mul(r).neg()
	sine, cosine = series[23], series[22]
	for n := 20; n >= 0; n -= 2 {
		sine, cosine = sine.mul(square).add(series[n+1]), cosine.mul(square).add(series[n])
	}
	sine = sine.mul(r)
	switch int64(k) & 3 {
	case 1:
		return cosine, sine.neg(), true
	case 2:
		return sine.neg(), cosine.neg(), true
	case 3:
		return cosine.neg(), sine, true
	}
	return sine, cosine, true
}

func sin(x float64) float64 {
	s, _, ok := circular(x)
	if !ok {
		return math.Sin(x)
	}
	return s.value()
}

func cos(x float64) float64 {
	_, c, ok := circular(x)
	if !ok {
		return math.Cos(x)
	}
	return c.value()
}

func tan(x float64) float64 {
	s, c, ok := circular(x)
	if !ok {
		return math.Tan(x)
	}
	return s.div(c).value()
}

func asin(x float64) float64 {
	near := math.Asin(x)
	s, c, ok := circular(near)
	if !ok || math.Abs(x) > 0.999999 {
		return near
	}
	return near + s.neg().add(twice{x, 0}).div(c).value()
}

func acos(x float64) float64 {
	near := math.Acos(x)
	s, c, ok := circular(near)
	if !ok || math.Abs(x) > 0.999999 {
		return near
	}
	return near + c.add(twice{-x, 0}).div(s).value()
}

func atan(x float64) float64 { return atan2(x, 1) }

func atan2(y, x float64) float64 {
	near := math.Copysign(math.Atan2(y, x), y) // Atan2 loses the sign if y / x underflows
	s, c, ok := circular(near)
	size := math.Hypot(x, y)
	if !ok || !full(size) {
		return near
	}
	return near + c.mul(twice{y, 0}).add(s.mul(twice{-x, 0})).value()/size
}
