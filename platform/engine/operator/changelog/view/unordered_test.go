package view

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// Each row of a key comes from a random task, and only the changes of one task arrive in order. Rows are often equal to
// the rows that they replace, and checkpoints fall anywhere.
func TestAnUnorderedViewHasTheCurrentRowOfEachKey(t *testing.T) {
	const columns, keys, tasks = "id:int64,n:int64", 4, 3
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 1))
		var channels [tasks][]operatortest.Row
		var want []string
		for id := range int64(keys) {
			for left := 8; left > 0; left-- {
				task, row := random.IntN(tasks), operatortest.Of(0, id, random.Int64N(2))
				if channels[task] = append(channels[task], row); left > 1 || id == 0 {
					channels[task] = append(channels[task], row.As(batch.Delete))
				} else {
					want = append(want, fmt.Sprint(row.Values...))
				}
			}
		}
		spec := specOf(columns, "id")
		spec.Config = `{"name":"v","columns":[],"unordered":true}`
		run := operatortest.Open(t, spec, operatortest.KeepRows)
		var segments [][]state.Entry
		for len(channels[0])+len(channels[1])+len(channels[2]) > 0 {
			channel := &channels[random.IntN(tasks)]
			if n := min(len(*channel), 1+random.IntN(3)); n > 0 {
				run.Process(0, (*channel)[:n]...)
				*channel, segments = (*channel)[n:], append(segments, run.Barrier())
			}
		}
		if got := contents(t, spec, run, columns, segments); !slices.Equal(got, want) {
			t.Errorf("seed %d: got %v, want %v", seed, got, want)
		}
		run.Close()
	}
}
