package runtime

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// The model is the earliest deadline since the last expiry.
func TestAnAlarmExpiresAtItsEarliestDeadline(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	synctest.Test(t, func(t *testing.T) {
		interrupts := make(chan struct{}, 1)
		a, earliest := newAlarm(func() { interrupts <- struct{}{} }), time.Now().Add(TickEvery)
		defer a.stop()
		for step := range 2000 {
			after := time.Duration(random.IntN(50)) * time.Millisecond
			if deadline := time.Now().Add(after); earliest.IsZero() || deadline.Before(earliest) {
				earliest = deadline
			}
			a.set(after)
			time.Sleep(time.Duration(random.IntN(10)) * time.Millisecond)
			synctest.Wait()
			_, interrupted := tryReceive(interrupts)
			want := !time.Now().Before(earliest)
			if expired := a.expired(); expired != want || interrupted != want {
				t.Fatalf("step %d: expired %t and interrupted %t, want %t", step, expired, interrupted, want)
			}
			if want {
				earliest = time.Time{}
			}
		}
	})
}
