package aggfunc

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func TestIntegerSumsDetectExactlyTheOverflows(t *testing.T) {
	in, outcomes := schema.MustParse("v:int64"), map[bool]int{}
	r := rand.New(rand.NewPCG(8, 3))
	for range 3000 {
		changes := r.IntN(2) == 0
		set, err := New([]Call{{Fn: "SUM", Column: "v", Type: sqltype.Of(sqltype.BigInt).Null(), As: "s", Overflow: MarkOverflow}}, in, changes)
		if err != nil {
			t.Fatal(err)
		}
		acc, want := make([]byte, set.Width()), new(big.Int)
		for range 1 + r.IntN(3) {
			part, rows, values := make([]byte, set.Width()), Rows{}, frame.NewBuilder(in)
			add := func(v int64, sign int8) {
				values.Column(0).AppendInt64(v)
				rows.Rows, rows.Groups = append(rows.Rows, int32(len(rows.Rows))), append(rows.Groups, 0)
				if want.Add(want, new(big.Int).Mul(big.NewInt(v), big.NewInt(int64(sign)))); changes {
					rows.Signs = append(rows.Signs, sign)
				}
			}
			for range 1 + r.IntN(8) {
				v := []int64{math.MinInt64, math.MaxInt64, -math.MaxInt64, 0, int64(r.Uint64()) >> r.IntN(3)}[r.IntN(5)]
				if add(v, 1); changes && r.IntN(3) == 0 {
					add(v, 1)
					add(v, -1)
				}
			}
			rows.Columns, rows.Accs = values.Columns(), [][]byte{part}
			if err := set.Add(&rows); err != nil {
				t.Fatal(err)
			}
			for _, sign := range []int64{1, 1, -1} {
				set.AddWords(acc, part, sign)
			}
		}
		out, expected := batch.NewBuilder(schema.MustParse("s:int64?")), int64(expr.OverflowedSum)
		if outcomes[want.IsInt64()]++; want.IsInt64() {
			expected = want.Int64()
		}
		if err := set.Write(acc, nil, 0, out, 0); err != nil {
			t.Fatal(err)
		}
		if got := out.Rows.Columns()[0].IntAt(0); got != expected {
			t.Fatalf("got %d for the total %s", got, want)
		}
	}
	if outcomes[true] < 300 || outcomes[false] < 300 {
		t.Errorf("totals by whether they fit: %v", outcomes)
	}
}

func TestTheCarryOfASumDoesNotWrapAround(t *testing.T) {
	acc := make([]byte, sumInts{}.width())
	for range 1 << (64 - countBits + 1) {
		addToSum(acc, 1, math.MinInt64, 1)
	}
	if carryOf(acc) == 0 || countOf(acc) != 1<<(64-countBits+1) {
		t.Errorf("the carry is %d, and the count is %d", carryOf(acc), countOf(acc))
	}
}
