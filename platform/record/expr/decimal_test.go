package expr

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func TestSmallDecimalKernelsAgreeWithGeneralArithmetic(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func() int128.Int {
		switch r.IntN(8) {
		case 0:
			return int128.Of([]int64{math.MinInt64, math.MaxInt64, 0, -1}[r.IntN(4)])
		case 1:
			return int128.Int{Hi: r.Int64N(5) - 2, Lo: r.Uint64()}
		}
		return int128.Of(int64(r.Uint64()) >> r.IntN(64))
	}
	decimal := func(precision, scale int) *unit {
		return &unit{node: &Node{Type: sqltype.Type{Kind: sqltype.Decimal, Precision: precision, Scale: scale}}}
	}
	accepted := 0
	for range 100_000 {
		x, y, s1, s2, op := random(), random(), r.IntN(8), r.IntN(20), "+-*"[r.IntN(3)]
		if got, want := less(x, y) == 1, x.Cmp(y) < 0; got != want {
			t.Fatalf("%v < %v: got %t", x, y, got)
		}
		u := decimal(1+r.IntN(38), max(s1, s2))
		u.args, u.out.Wides = []*unit{decimal(38, s1), decimal(38, s2)}, make([]int128.Int, 1)
		a, b := &Vector{Wides: []int128.Int{x}}, &Vector{Wides: []int128.Int{y}}
		if op == '*' {
			u.node.Type.Scale = s1 + s2
		}
		if op == '*' && !smallProducts(u, a, b, firstRows[:1]) || op != '*' && !smallSums(op, u, a, b, firstRows[:1]) {
			continue
		}
		accepted++
		if want, ok, _ := wide(op, x, y, s1, s2, u.node.Type.Scale); !ok || !want.Fits(u.node.Type.Precision) || want != u.out.Wides[0] {
			t.Fatalf("%v (scale %d) %c %v (scale %d) as %s: got %v, want %v", x, s1, op, y, s2, u.node.Type.Plain(), u.out.Wides[0], want)
		}
	}
	if accepted < 10_000 {
		t.Errorf("only %d operations took the fast path", accepted)
	}
}

func TestDecimalArithmeticAgreesWithRationalNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	random := func() (int128.Int, int, *big.Rat) {
		_, v := int128.Int{Hi: int64(r.Uint64()), Lo: r.Uint64()}.QuoRem(int128.Pow10(1 + r.IntN(38)))
		scale := r.IntN(39)
		return v, scale, new(big.Rat).SetFrac(v.Big(), int128.Pow10(scale).Big())
	}
	remainder := func(z, x, y *big.Rat) *big.Rat {
		z.Quo(x, y).SetInt(new(big.Int).Quo(z.Num(), z.Denom()))
		return z.Sub(x, z.Mul(z, y))
	}
	models := map[byte]func(z, x, y *big.Rat) *big.Rat{'+': (*big.Rat).Add, '-': (*big.Rat).Sub, '*': (*big.Rat).Mul, '/': (*big.Rat).Quo, '%': remainder}
	for range 50_000 {
		a, s1, x := random()
		b, s2, y := random()
		op, scale := "+-*/%"[r.IntN(5)], r.IntN(39)
		if y.Sign() == 0 {
			continue
		}
		want, _ := new(big.Int).SetString(strings.Replace(models[op](new(big.Rat), x, y).FloatString(scale), ".", "", 1), 10)
		got, ok, _ := wide(op, a, b, s1, s2, scale)
		if fits := want.CmpAbs(int128.Pow10(38).Big()) < 0; fits != (ok && got.Fits(38)) || fits && got.Big().Cmp(want) != 0 {
			t.Fatalf("%s %c %s at scale %d: got %s (%t), want %s", x.FloatString(s1), op, y.FloatString(s2), scale, got.Big(), ok, want)
		}
	}
}
