package main

import (
	"errors"

	weir "github.com/weirstream/weir/sdk/go"
)

// costlyRounds take 20 to 30 µs.
const costlyRounds = 5_000

// costly counts like count_sum, but is expensive per record. docs/internals/benchmarks.md uses it as a load that
// exceeds the capacity of one task.
var (
	costly        = weir.Keyed("costly", "key")
	costlyRecords = weir.In[Record](costly, "in")
	costlyTotals  = weir.Out[Total](costly)
	costlyRunning = weir.ValueOf[Running](costly, "running")
)

func init() {
	costlyRecords.On(func(ctx *weir.Context, r *Record) error {
		x := uint64(r.Value) | 1
		for range costlyRounds {
			x ^= x << 13
			x ^= x >> 7
			x ^= x << 17
		}
		if x == 0 {
			return errors.New("the random number generator reached zero")
		}
		t := costlyRunning.Edit(ctx)
		t.Count++
		t.Sum += r.Value
		costlyTotals.Emit(ctx, Total{r.Key, t.Count, t.Sum})
		return nil
	})
}
