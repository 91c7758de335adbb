package expr

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestEpochInstantsAgreeWithPackageTime(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for precision, perSecond := range map[int64]int64{0: 1, 3: 1e3, 6: 1e6} {
		u := &unit{args: []*unit{{storage: inInts}, {node: &Node{Value: &Constant{Int: precision}}}}, out: Vector{Ints: make([]int64, 1)}}
		for range 1000 {
			year := []int{0, 10_000, r.IntN(14_000) - 2000}[r.IntN(3)]
			v := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix()*perSecond + r.Int64N(3) - 1
			want := time.Unix(v/perSecond, v%perSecond*(1e9/perSecond)).UTC()
			ok := epochInstants(&Eval{}, u, []int32{0}, []*Vector{{Ints: []int64{v}}})
			if ok != (want.Year() >= 0 && want.Year() <= 9999) || ok && u.out.Ints[0] != want.UnixMicro() {
				t.Fatalf("%d with precision %d: got %d, %t; want %v", v, precision, u.out.Ints[0], ok, want)
			}
		}
	}
}
