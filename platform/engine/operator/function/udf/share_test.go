package udf

import (
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/wasmhost"
)

func TestOthersRunBetweenTheCallsOfOneBatch(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var r *rig
	calls := 0
	r = open(t, plan{module: cModule, function: "count_sum", deps: Deps{BeforeCall: func(*wasmhost.Instance) error {
		calls++
		r.core().turn = TargetCallTime // as if the calls so far had taken that long
		return nil
	}}})
	r.core().rowsPerCall = MinRowsPerCall
	r.discard = true
	records := counted(r, 1000, 1)[0]
	var turns atomic.Int64
	var over atomic.Bool
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ; !over.Load(); turns.Add(1) {
			runtime.Gosched()
		}
	}()
	if err := r.Process(0, records); err != nil {
		t.Error(err)
	}
	got := int(turns.Load())
	over.Store(true)
	<-ended
	if calls < 5 || got < calls/2 { // each time, unless Go has something of its own to do
		t.Errorf("somebody else ran %d times during %d calls", got, calls)
	}
}
