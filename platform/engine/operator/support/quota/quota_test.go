package quota

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/stopwatch"
	"github.com/weirstream/weir/platform/base/testseed"
)

// spin makes calls of one length for a while and tells how much guest time they took.
func spin(t *testing.T, a *Account, call, during time.Duration) time.Duration {
	used := time.Duration(0)
	for began := time.Now(); time.Since(began) < during; {
		turn, err := a.Begin(nil, nil)
		if err != nil {
			t.Error(err)
		}
		time.Sleep(call) // the guest works
		turn.End(call)
		used += call
	}
	return used
}

// spend makes a call and says how long it took.
func spend(t *testing.T, a *Account, took time.Duration) {
	t.Helper()
	turn, err := a.Begin(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	turn.End(took)
}

func TestANamespaceGetsItsShareWhateverTheLengthOfCalls(t *testing.T) {
	for _, call := range []time.Duration{137 * time.Microsecond, time.Millisecond, 30 * time.Millisecond, time.Second} {
		for _, tasks := range []int{1, 4} {
			synctest.Test(t, func(t *testing.T) {
				var all Accounts
				all.Of("team").Limit(Limits{Share: 500})
				var mu sync.Mutex
				var used time.Duration
				var wg sync.WaitGroup
				during := min(100*time.Second, time.Duration(testseed.Size(100_000, 1_000_000))*call)
				for range tasks {
					wg.Go(func() {
						n := spin(t, all.Of("team"), call, during)
						mu.Lock()
						used += n
						mu.Unlock()
					})
				}
				wg.Wait()
				// Half a CPU, the burst, and what the last call of each task overdrew.
				least, most := during/2-time.Duration(tasks)*call, during/2+Burst+time.Duration(2*tasks)*call
				if used < least || used > most {
					t.Errorf("%d tasks with calls of %s: %s of guest time in %s, want %s to %s", tasks, call, used, during, least, most)
				}
			})
		}
	}
}

func TestABurstIsSavedAndNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all Accounts
		a := all.Of("team")
		a.Limit(Limits{Share: 100})
		time.Sleep(time.Hour)
		began := time.Now()
		for range 10 {
			spend(t, a, Burst/10) // a call of no duration: nothing comes meanwhile
		}
		if d := time.Since(began); d != 0 {
			t.Errorf("the burst took %s of waiting", d)
		}
		spend(t, a, 10*time.Millisecond)
		spend(t, a, 0)
		if d := time.Since(began); d != 100*time.Millisecond {
			t.Errorf("10 ms at a tenth of a CPU took %s, want 100 ms", d)
		}
	})
}

func TestOthersDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all Accounts
		all.Of("team").Limit(Limits{Share: 50})
		spend(t, all.Of("team"), time.Minute)
		began := time.Now()
		spend(t, all.Of("other"), 0)
		if d := time.Since(began); d != 0 {
			t.Errorf("it waited for %s", d)
		}
	})
}

func TestAWaitEndsWithTheTaskAndWithTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all Accounts
		a := all.Of("team")
		a.Limit(Limits{Share: 50})
		spend(t, a, time.Hour)
		ending, done := make(chan struct{}), make(chan error, 2)
		wait := func(ending chan struct{}) {
			turn, err := a.Begin(ending, nil)
			turn.End(0)
			done <- err
		}
		go wait(ending) // for the bucket
		go wait(ending) // for its turn
		time.Sleep(time.Second)
		close(ending)
		for range 2 {
			if err := <-done; !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		}
		go wait(nil)
		time.Sleep(time.Second)
		a.Limit(Limits{})
		began := time.Now()
		if err := <-done; err != nil || time.Since(began) > lookAgain {
			t.Errorf("%v, %s after there was no limit", err, time.Since(began))
		}
	})
}

func TestCallsOfALimitedNamespaceDoNotTakeAllCPUsAtOnce(t *testing.T) {
	for _, c := range []struct{ share, most int }{{100, 1}, {1000, 1}, {1001, 2}, {0, 8}} {
		synctest.Test(t, func(t *testing.T) {
			a := (&Accounts{}).Of("team")
			a.Limit(Limits{Share: c.share})
			running, most, calls := 0, 0, 0
			var mu sync.Mutex
			var wg sync.WaitGroup
			for range 8 {
				wg.Go(func() {
					for range 20 {
						turn, err := a.Begin(nil, nil)
						if err != nil {
							t.Error(err)
						}
						mu.Lock()
						running, calls = running+1, calls+1
						most = max(most, running)
						mu.Unlock()
						time.Sleep(time.Millisecond)
						mu.Lock()
						running--
						mu.Unlock()
						turn.End(time.Millisecond)
					}
				})
			}
			wg.Wait()
			if most != c.most || calls != 160 {
				t.Errorf("at a share of %d/1000: %d of 160 calls, %d at once, want %d", c.share, calls, most, c.most)
			}
		})
	}
}

func TestMemoryIsRefusedBeyondTheLimitOfTheNamespace(t *testing.T) {
	var all Accounts
	a := all.Of("team")
	if err := a.Reserve(100 << 20); err != nil {
		t.Fatal("without a limit:", err)
	}
	a.Limit(Limits{MemoryBytes: 128 << 20}) // what is reserved counts
	err := a.Reserve(64 << 20)
	var refused *MemoryError
	if !errors.As(err, &refused) || !refused.UserFault() || !strings.Contains(err.Error(), "weir namespace limit team --memory 164MiB") {
		t.Fatalf("%v", err)
	}
	a.Release(50 << 20)
	if err := a.Reserve(64 << 20); err != nil {
		t.Error("after a release:", err)
	}
}

func BenchmarkACallWithoutALimit(b *testing.B) {
	a := (&Accounts{}).Of("team")
	for b.Loop() {
		turn, err := a.Begin(nil, nil)
		if err != nil {
			b.Fatal(err)
		}
		turn.End(1)
	}
}

func TestACallThatIsStillHeldBackIsSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all Accounts
		a := all.Of("team")
		a.Limit(Limits{Share: 100})
		spend(t, a, Burst+time.Second) // ten seconds' share
		var held stopwatch.Watch
		var call sync.WaitGroup
		call.Go(func() {
			turn, err := a.Begin(nil, &held)
			if err != nil {
				t.Error(err)
			}
			turn.End(0)
		})
		time.Sleep(4 * time.Second)
		if got := held.Total(); got.Round(time.Millisecond) != 4*time.Second {
			t.Errorf("after 4 s a call has been held for %s", got)
		}
		call.Wait()
		time.Sleep(time.Minute)
		if got := held.Total(); got.Round(time.Second) != 10*time.Second {
			t.Errorf("a call was held for %s, want 10 s", got)
		}
	})
}
