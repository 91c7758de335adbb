package remote

import (
	"runtime"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/runtime/exchange/local"
)

func TestTheSenderLearnsTheLimitsOfASlowReceiver(t *testing.T) {
	balanced(t)
	r := newRig(t, nil, nil)
	in := local.NewInbox(1)
	end := r.open(job, map[Channel]Inlet{at(0): {in, narrow}})
	l := r.dial(job)
	o := l.Channel(at(0), narrow)
	o.StartSlowly()
	check := func(window, credits int) {
		t.Helper()
		free := 0
		for o.tryAcquire(0) {
			free++
		}
		if o.Window() != window || free != credits {
			t.Errorf("got a window of %d rows and %d credits, want %d and %d", o.Window(), free, window, credits)
		}
		if err := o.credit(free, 0, o.allowance); err != nil {
			t.Fatal(err)
		}
	}
	check(1, local.InitialCredits)
	for _, step := range []struct {
		capacity        int
		took            time.Duration
		window, credits int
	}{
		{20, local.Patience / 3, 20, 3},
		{20_000, local.Patience, 1<<windowBits - 1, 1},
		{0, local.Patience, 0, local.Credits}, // an older worker reports the same
	} {
		in.SetCapacity(step.capacity)
		for range 100 {
			in.Pace(step.took)
		}
		if err := o.Send(r.context(), numbers(0, 1)); err != nil {
			t.Fatal(err)
		}
		m := next(t, in)
		m.Element.Batch.Release()
		in.Done(m)
		for o.Queued() > 0 {
			runtime.Gosched() // until the credit has arrived
		}
		check(step.window, step.credits)
	}
	l.Close()
	end()
}
