package over

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func indexedConfigs() map[string]Config {
	long := sqltype.Of(sqltype.BigInt).Null()
	calls := []aggfunc.Call{{Fn: "SUM", Column: "v", Type: long, As: "sum"}, {Fn: "MAX", Column: "v", Type: long, As: "max"}}
	neighbors := []Call{{Fn: Lag, Column: "v", Offset: 35, Type: long, As: "lag"}, {Fn: Lead, Column: "v", Offset: 2, Type: long, As: "lead"}}
	ranks := []Call{{Fn: Rank, Type: long, As: "rank"}, {Fn: DenseRank, Type: long, As: "dense"}}
	configs := map[string]Config{
		"rows":             {Rows: true, Preceding: 40, Calls: calls},
		"range":            {Preceding: 30, Calls: calls},
		"descending range": {Preceding: 30, Calls: calls, Order: []ordering.By{{Column: "at", Descending: true}}},
		"running rows":     {Rows: true, Preceding: -1, Calls: calls},
		"running range":    {Preceding: -1, Calls: calls},
		"neighbors":        {Rows: true, Preceding: -1, Places: neighbors},
		"ranks":            {Rows: true, Preceding: -1, Places: slices.Concat(ranks, neighbors)},
	}
	for name, c := range configs {
		if c.Live = true; c.Order == nil {
			c.Order = []ordering.By{{Column: "at"}}
		}
		configs[name] = c
	}
	return configs
}

// The expected results are those of an operator that receives the final rows in one batch, and therefore has no index.
func TestChangesWithinBlocksMatchARecomputation(t *testing.T) {
	for name, c := range indexedConfigs() {
		t.Run(name, func(t *testing.T) {
			r, rng := open(t, c), rand.New(rand.NewPCG(1, 2))
			var rows []operatortest.Row
			for step := range 80 {
				var changes []operatortest.Row
				count := 1 + rng.IntN(6)
				if step%40 == 0 {
					count = 500
				}
				for range count {
					if at := rng.IntN(len(rows) + 1); at < len(rows) && rng.IntN(4) == 0 {
						changes, rows = append(changes, rows[at].As(batch.Delete)), slices.Delete(rows, at, at+1)
						continue
					}
					rows = append(rows, row(rng.Int64N(400), rng.Int64()>>20))
					changes = append(changes, rows[len(rows)-1])
				}
				if from := rng.Int64N(400); step%16 == 15 { // empties whole blocks
					rows = slices.DeleteFunc(rows, func(old operatortest.Row) bool {
						at := old.Values[1].(int64)
						if at >= from && at < from+120 {
							changes = append(changes, old.As(batch.Delete))
							return true
						}
						return false
					})
				}
				r.Process(0, changes...)
			}
			fresh := open(t, c)
			fresh.Process(0, rows...)
			operatortest.SameTexts(t, "results", operatortest.Materialise(t, r.Rows), operatortest.Materialise(t, fresh.Rows))
		})
	}
}

func TestUpdatesOfRecentRowsTakeLinearTime(t *testing.T) {
	for name, c := range indexedConfigs() {
		t.Run(name, func(t *testing.T) {
			operatortest.Linear(t, spec(t, c), func(r *operatortest.Run, rows int) {
				for i := int64(0); i < int64(rows); i += 8 {
					changes := []operatortest.Row{row(i-1, i-1).As(batch.Delete), row(i-1, 0)}
					for at := i; at < i+8; at++ {
						changes = append(changes, row(at, at))
					}
					r.Process(0, changes...)
				}
			})
		})
	}
}
