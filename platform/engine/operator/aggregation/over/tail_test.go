package over

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Most rows arrive in order and extend the tail. Ties, earlier rows and retractions discard it.
func TestUpdatingResultsMatchAModel(t *testing.T) {
	long := sqltype.Of(sqltype.BigInt).Null()
	for _, preceding := range []int{-1, 3} {
		r := open(t, Config{
			Live: true, Rows: true, Order: []ordering.By{{Column: "at"}}, Preceding: int64(preceding),
			Calls: []aggfunc.Call{{Fn: "MAX", Column: "v", Type: long, As: "max"}}, Places: []Call{{Fn: Rank, Type: long, As: "rank"}},
		})
		rng := rand.New(rand.NewPCG(1, 2))
		var model [][2]int64
		for i := range int64(400) {
			next := [2]int64{i, rng.Int64N(1000)}
			switch rng.IntN(30) {
			case 0:
				if len(model) > 0 {
					at := rng.IntN(len(model))
					r.Process(0, row(model[at][0], model[at][1]).As(batch.Delete))
					model = slices.Delete(model, at, at+1)
				}
			case 1:
				next[0] -= 1 + rng.Int64N(3)
			}
			r.Process(0, row(next[0], next[1]))
			model = append(model, next)
			slices.SortStableFunc(model, func(a, b [2]int64) int { return cmp.Compare(a[0], b[0]) })
		}
		var want []operatortest.Row
		for i, m := range model {
			frame := model[:i+1]
			if preceding >= 0 {
				frame = frame[max(i-preceding, 0):]
			}
			most := slices.MaxFunc(frame, func(a, b [2]int64) int { return cmp.Compare(a[1], b[1]) })[1]
			rank := slices.IndexFunc(model, func(other [2]int64) bool { return other[0] == m[0] }) + 1
			want = append(want, operatortest.Of(batch.NoTime, int64(1), m[0], m[1], most, int64(rank)))
		}
		operatortest.SameTexts(t, "results", operatortest.Materialise(t, r.Rows), operatortest.Materialise(t, want))
	}
}
