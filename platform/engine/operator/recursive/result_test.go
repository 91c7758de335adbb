package recursive

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
)

func requireValues(t *testing.T, take func(rowsFunc) error, want map[int32]int32) {
	t.Helper()
	got, n := map[int32]int32{}, 0
	err := take(func(columns []frame.Column, rows []int32) error {
		for _, row := range rows {
			got[columns[0].Int32s()[row]] = columns[1].Int32s()[row]
		}
		n += len(rows)
		return nil
	})
	if err != nil || n != len(want) || !maps.Equal(got, want) {
		t.Fatalf("%d rows differ from the %d expected ones; error: %v", n, len(want), err)
	}
}

// Values keep falling, so the log is compacted. The budget falls too, so partitions spill while they are loaded.
func TestResultReportsEachImprovementOnce(t *testing.T) {
	random, s := rand.New(rand.NewPCG(testseed.Next(t), 0)), schema.MustParse("k:int32,v:int32")
	ranks, err := newRanking(ordering.By{Column: "v"}, s)
	if err != nil {
		t.Fatal(err)
	}
	account := memory.NewRoot(0)
	r := newResult(&operator.Context{Inputs: []*schema.Schema{s}, Memory: account, SpillDir: t.TempDir()}, []string{"k"}, ranks, 0)
	defer r.close()
	best := map[int32]int32{}
	for iteration, limit := range []int64{0, 0, 0, 0, 2 << 20, 2 << 20, 200 << 10, 200 << 10} {
		account.SetLimits(memory.Limits{Total: limit})
		improved := map[int32]int32{}
		for range 160 {
			rows := frame.NewBuilder(s)
			for range 500 {
				k, v := random.Int32N(80_000), random.Int32N(100)-30*int32(iteration)
				rows.Column(0).AppendInt32(k)
				rows.Column(1).AppendInt32(v)
				if known, ok := best[k]; !ok || v < known {
					best[k], improved[k] = v, v
				}
			}
			if err := r.add(rows.Columns(), new(hashkey.Sequence).First(rows.Rows())); err != nil {
				t.Fatal(err)
			}
		}
		requireValues(t, r.takeImproved, improved)
	}
	if requireValues(t, r.takeAll, best); r.children[0] == nil {
		t.Error("no partition has spilled")
	}
}
