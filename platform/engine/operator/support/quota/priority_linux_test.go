package quota

import (
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// priority is that of the thread: 20 less what it is nice by.
func priority(t *testing.T) int {
	t.Helper()
	p, err := syscall.Getpriority(syscall.PRIO_PROCESS, syscall.Gettid())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestOnlyCallsAtTheLimitRunOnThreadsOfTheirOwnWhichEndWhenTheyAreIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		processors := runtime.GOMAXPROCS(0)
		var all Accounts
		a := all.Of("team")
		call := func() (apart bool) {
			turn, err := a.Begin(nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer turn.End(30 * time.Millisecond)
			runtime.LockOSThread() // so that this goroutine's thread is no other call's
			defer runtime.UnlockOSThread()
			here := priority(t)
			if turn.Apart() {
				turn.RunApart(func() { apart = priority(t) != here })
			}
			return apart
		}
		for range 10 {
			if call() {
				t.Fatal("a call without a limit ran apart")
			}
		}
		a.Limit(Limits{Share: 500})
		if call() {
			t.Error("the first call ran apart")
		}
		apart := 0
		for range 10 {
			if call() {
				apart++
			}
		}
		if apart < 8 {
			t.Errorf("only %d of 10 calls at the limit ran apart", apart)
		}
		if n := runtime.GOMAXPROCS(0); n != processors+1 {
			t.Errorf("Go has %d processors beside %d", n, processors)
		}
		turn, err := a.Begin(nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		func() {
			defer func() {
				if r := recover(); r != "its word" {
					t.Errorf("a call that panics: %v", r)
				}
			}()
			turn.RunApart(func() { panic("its word") })
		}()
		turn.End(0)
		time.Sleep(2 * idleThread)
		if n := runtime.GOMAXPROCS(0); n != processors {
			t.Errorf("Go has %d processors in the end, had %d", n, processors)
		}
		if call() {
			t.Error("a call after a rest ran apart")
		}
	})
}
