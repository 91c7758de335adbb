package quota

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var worked atomic.Uint64 // keeps the compiler from removing the work

// work occupies a CPU for about half a millisecond, like a guest that Go cannot preempt.
//
//go:noinline
func work() (sum uint64) {
	for i := range uint64(1_000_000) {
		sum += i * i
	}
	return sum
}

// A namespace with one task competes with one that has 32, on two CPUs. With scheduling by task, it would make one call
// in 33. Other load on the machine can take its turns for a while, so one good round out of several is sufficient.
func TestAGreedyNamespaceDoesNotStarveAnother(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	const rounds, fair = 30, 0.15
	best := 0.0
	for round := 0; round < rounds && best < fair; round++ {
		best = max(best, modestShare(t))
	}
	if best < fair {
		t.Errorf("%.0f %% of the calls are of the namespace with one task at best, want a third or so", 100*best)
	}
}

// modestShare returns the single task's share of a thousand calls.
func modestShare(t *testing.T) float64 {
	t.Helper()
	var all Accounts
	var greedy, modest atomic.Int64
	var tasks sync.WaitGroup
	over := make(chan struct{})
	task := func(a *Account, calls *atomic.Int64) {
		for {
			select {
			case <-over:
				return
			default:
			}
			turn, err := a.Begin(over, nil)
			if err != nil {
				return
			}
			began := time.Now()
			worked.Store(work())
			turn.End(time.Since(began))
			if calls.Add(1); greedy.Load()+modest.Load() == 1000 {
				close(over)
			}
		}
	}
	for range 32 {
		tasks.Go(func() { task(all.Of("greedy"), &greedy) })
	}
	tasks.Go(func() { task(all.Of("modest"), &modest) })
	tasks.Wait()
	if s := &all.turns; s.running.Load() != 0 || s.queued.Load() != 0 {
		t.Errorf("%d calls run and %d wait in the end", s.running.Load(), s.queued.Load())
	}
	return float64(modest.Load()) / 1000
}

// Three namespaces start and end calls of random length. No call waits while a CPU is free, and every call eventually runs.
func TestNoCallWaitsWhileACPUIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all Accounts
		names := []string{"a", "b", "c"}
		var done sync.WaitGroup
		for i := range 60 {
			a := all.Of(names[i%3])
			done.Go(func() {
				for n := range 50 {
					turn, err := a.Begin(nil, nil)
					if err != nil {
						t.Error(err)
						return
					}
					took := time.Duration(1+(i*7+n*13)%10) * time.Millisecond
					time.Sleep(took)
					turn.End(took)
					time.Sleep(time.Duration((i*5+n*3)%7) * time.Millisecond)
				}
			})
		}
		stop := make(chan struct{})
		go func() {
			for {
				time.Sleep(100 * time.Microsecond)
				synctest.Wait()
				if s := &all.turns; s.queued.Load() > 0 && s.running.Load() < s.most.Load() {
					t.Errorf("%d wait, and %d of %d run", s.queued.Load(), s.running.Load(), s.most.Load())
				}
				select {
				case <-stop:
					return
				default:
				}
			}
		}()
		done.Wait()
		close(stop)
		if s := &all.turns; s.running.Load() != 0 || s.queued.Load() != 0 {
			t.Errorf("%d calls run and %d wait in the end", s.running.Load(), s.queued.Load())
		}
	})
}

func TestAStoppedTaskStopsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all Accounts
		a, b := all.Of("a"), all.Of("b")
		most := int(all.turns.most.Load())
		for range most + 1 { // one more than there are CPUs, while a is alone
			if _, err := a.Begin(nil, nil); err != nil {
				t.Fatal(err)
			}
		}
		ending, ended := make(chan struct{}), make(chan error)
		go func() {
			_, err := b.Begin(ending, nil)
			ended <- err
		}()
		synctest.Wait()
		close(ending)
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("%v", err)
		}
		if n := all.turns.queued.Load(); n != 0 {
			t.Errorf("%d still wait", n)
		}
	})
}
