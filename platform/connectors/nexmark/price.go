package nexmark

import "math"

// price draws a log-uniform price from 100 to 100 million: the integer nearest to 10^(6x) * 100.
func (r *random) price() int64 { return priceAt(float64(r.double() * 6)) }

// parts is the number of lookup table steps per unit of the exponent.
const parts = 64

var powers = func() (t [6*parts + 1]float64) {
	for i := range t {
		t[i] = 100 * math.Pow(10, float64(i)/parts)
	}
	return t
}()

// near is the distance from a half within which the fast path is not trusted. It is far larger than the fast path's error, but small enough
// to be reached very rarely.
const near = 1e-12

// priceAt returns the integer nearest to 10^x * 100, for x from 0 up to 6. The conversions prevent the compiler from using fused
// multiply-add, which would round differently than on other machines.
func priceAt(x float64) int64 {
	i := int(x * parts)
	y := (x - float64(i)/parts) * math.Ln10 // below 0.036, so the series' truncation error is far below near
	e := 1 + y*(1+y*(1.0/2+y*(1.0/6+y*(1.0/24+y*(1.0/120+y*(1.0/720))))))
	v := powers[i]*e + 0.5
	whole := math.Floor(v)
	if rest := v - whole; rest < near*v || 1-rest < near*v {
		return int64(math.Floor(float64(math.Pow(10, x)*100) + 0.5))
	}
	return int64(whole)
}
