package udf

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// On a machine that is half busy with other work, each call waits as long as it runs, on average. Only the CPU time is
// counted, even if few calls are measured.
func TestACallIsNotChargedForWaitingForOthers(t *testing.T) {
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	for _, length := range []time.Duration{10 * time.Microsecond, time.Millisecond} {
		var p processor
		var want time.Duration
		for range 1_000_000 {
			worked := time.Duration(r.Int64N(2 * int64(length)))
			took := worked + time.Duration(r.Int64N(int64(2*worked)+1))
			want += worked
			if p.due() {
				p.measured(worked, took)
			} else {
				p.like(took)
			}
		}
		if off := float64(p.spent)/float64(want) - 1; math.Abs(off) > 0.01 {
			t.Errorf("calls of %s: %s are counted, %s were worked: %.2f %%", length, p.spent, want, 100*off)
		}
	}
}
