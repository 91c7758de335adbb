package frame

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestBulkAppendsEqualSingleAppends(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		const rows = 70
		s, from, _ := randomBatch(t, r, 1, rows)
		cols := from.Columns()
		bulk, single := NewBuilder(s), NewBuilder(s)
		for range 8 {
			first := r.IntN(rows)
			end := first + r.IntN(rows-first+1)
			picked := make([]int32, r.IntN(20))
			for i := range picked {
				picked[i] = r.Int32N(rows)
			}
			for i := range cols {
				bulk.Column(i).Reserve(r.IntN(9), r.IntN(99))
				bulk.Column(i).AppendRange(&cols[i], first, end)
				bulk.Column(i).AppendRows(&cols[i], picked)
			}
			for row := first; row < end; row++ {
				single.AppendRow(cols, row)
			}
			for _, row := range picked {
				single.AppendRow(cols, int(row))
			}
		}
		if !bytes.Equal(bulk.AppendTo(nil), single.AppendTo(nil)) {
			t.Fatalf("seed %d: the blocks of schema %s differ", seed, s)
		}
	}
}
