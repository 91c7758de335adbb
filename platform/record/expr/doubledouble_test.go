package expr

import (
	"math"
	"math/big"
	"testing"
)

// The results are the doubles nearest to the true values, which are known exactly for integer powers.
func TestPowersAreCorrectlyRounded(t *testing.T) {
	for _, base := range []float64{1.05, 0.97, 3.7, 1234.5} {
		exact := new(big.Float).SetPrec(2000).SetInt64(1)
		for n := 1; n <= 60; n++ {
			exact.Mul(exact, big.NewFloat(base))
			want, _ := exact.Float64()
			if got := pow(base, float64(n)); got != want {
				t.Errorf("%v to the power of %d: %v, want %v", base, n, got, want)
			}
			if got := pow(-base, float64(n)); math.Abs(got) != want || (got < 0) != (n%2 == 1) {
				t.Errorf("%v to the power of %d: %v", -base, n, got)
			}
		}
	}
}

// The expected values are those of java.lang.Math.
func TestMathFunctionsMatchJava(t *testing.T) {
	for name, c := range map[string][2]float64{
		"exp": {exp(10.8), 49020.8011363817}, "log10": {log10(166), 2.22010808804005}, "sin": {sin(180), -0.80115263573383},
		"cos": {cos(169), 0.798496186162556}, "tan": {tan(178), -1.83042214922404}, "sinh": {sinh(9.6), 7382.39074892427},
		"tanh": {tanh(0.7), 0.604367777117164}, "asin": {asin(189. / 400), 0.492125247920562}, "acos": {acos(189. / 400), 1.07867107887434},
		"atan": {atan(17.975), 1.51522079181586}, "atan2": {atan2(2.725, 3), 0.737400122384943},
	} {
		if math.Abs(c[0]/c[1]-1) > 1e-14 {
			t.Errorf("%s: %v, want %v", name, c[0], c[1])
		}
	}
	for _, v := range []float64{0, math.Inf(1), math.Inf(-1), math.NaN(), 1e300, -1e-300} {
		for name, pair := range map[string][2]float64{"exp": {exp(v), math.Exp(v)}, "sin": {sin(v), math.Sin(v)}, "tan": {tan(v), math.Tan(v)}, "atan": {atan(v), math.Atan(v)}, "log10": {log10(v), math.Log10(v)}, "pow": {pow(v, 2.5), math.Pow(v, 2.5)}, "sinh": {sinh(v), math.Sinh(v)}, "cosh": {cosh(v), math.Cosh(v)}, "tanh": {tanh(v), math.Tanh(v)}} {
			if pair[0] != pair[1] && !math.IsNaN(pair[1]) {
				t.Errorf("%s of %v: %v, want %v", name, v, pair[0], pair[1])
			}
		}
	}
}
