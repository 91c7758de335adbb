package expr

import (
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func TestStrictIntegersFailExactlyWhereTheyOverflow(t *testing.T) {
	r := rand.New(rand.NewPCG(8, 3))
	for kind, width := range map[sqltype.Kind]int{sqltype.TinyInt: 8, sqltype.SmallInt: 16, sqltype.Int: 32, sqltype.BigInt: 64} {
		in, strict := schema.MustParse("x:int64,y:int64"), Coercion{Strict: true}
		operand := func(name string) *Node {
			n, err := strict.Cast(Column(name, sqltype.Of(sqltype.BigInt)), sqltype.Of(kind))
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
		fits := func(v *big.Int) bool { return v.BitLen() < width || new(big.Int).Not(v).BitLen() < width }
		for name, exact := range map[string]func(z, x, y *big.Int) *big.Int{"+": (*big.Int).Add, "-": (*big.Int).Sub, "*": (*big.Int).Mul,
			"NEGATE": func(z, x, _ *big.Int) *big.Int { return z.Neg(x) }, "ABS": func(z, x, _ *big.Int) *big.Int { return z.Abs(x) }} {
			args := []*Node{operand("x"), operand("y")}
			if len(name) > 1 {
				args = args[:1]
			}
			n, err := strict.Call(name, args...)
			p := NewProgram(in)
			if err == nil {
				_, err = p.Add(n)
			}
			if err != nil {
				t.Fatal(err)
			}
			for range 2000 {
				near := func() int64 { return (int64(1)<<r.IntN(min(width+1, 64)) - r.Int64N(2)) * (1 - 2*r.Int64N(2)) }
				x, y, rows := near(), near(), batch.NewBuilder(in)
				rows.Column(0).AppendInt64(x)
				rows.Column(1).AppendInt64(y)
				rows.EndRow(0)
				b := rows.Finish("", 0)
				p.Load(b, 0)
				got, want := p.Value(0).Ints[0], exact(new(big.Int), big.NewInt(x), big.NewInt(y))
				if valid := fits(want) && fits(big.NewInt(x)) && (len(args) == 1 || fits(big.NewInt(y))); valid != (len(p.Failed()) == 0) || valid && got != want.Int64() {
					t.Fatalf("%d %s %d in %d bits: got %d and the errors %v", x, name, y, width, got, p.Failed())
				}
				b.Release()
			}
		}
	}
}

func TestTheQuickCheckOfShiftsAcceptsNoInvalidRow(t *testing.T) {
	r, accepted := rand.New(rand.NewPCG(8, 4)), 0
	for _, time := range []sqltype.Kind{sqltype.Date, sqltype.Timestamp} {
		for _, unit := range []string{"SECOND", "DAY", "YEAR"} {
			n := &Node{Op: OpCall, Name: "TIMESTAMPADD", Type: sqltype.Of(time), Args: []*Node{{Value: &Constant{Text: unit}}}}
			_, _, micros := n.shiftOperands()
			for range 5000 {
				from, by := int64(r.Uint64())>>r.IntN(64), int64(r.Uint64())>>r.IntN(64)
				if !shiftsFit(n, []int32{0}, []*Vector{nil, {Ints: []int64{by}}, {Ints: []int64{from}}}) {
					continue
				}
				start := float64(from)
				if accepted++; time == sqltype.Date {
					start *= 86400e6
				}
				if end := start + float64(by)*micros; end < -9e18 || end > 9e18 {
					t.Fatalf("%v %d plus %d %s was accepted", time, from, by, unit)
				}
			}
		}
	}
	if accepted == 0 {
		t.Error("no row was accepted")
	}
}
