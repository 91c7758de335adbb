//go:build amd64 || arm64

package sysmon

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting for " + what)
		}
	}
}

// The handler must work next to the signals with which the garbage collector stops threads.
func TestTheSignalSetsTheSlackOfItsThread(t *testing.T) {
	if monitorThread() == 0 {
		t.Fatal("the handler is not installed")
	}
	var threads sync.WaitGroup
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		want := 1 + random.IntN(int(time.Millisecond))
		slackNanos.Store(int64(want))
		for range 4 {
			threads.Go(func() {
				runtime.LockOSThread() // the thread ends with the goroutine
				if err := syscall.Tgkill(os.Getpid(), syscall.Gettid(), slackSignal); err != nil {
					t.Error(err)
				}
				if got, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); got != want {
					t.Errorf("the slack is %d ns, want %d; error: %v", got, want, err)
				}
			})
		}
		runtime.GC()
		threads.Wait()
	}
}

// A new version of Go could create its threads in another order. Only the monitor calls nanosleep while one goroutine runs.
func TestSetSlackChangesOnlyTheMonitorThread(t *testing.T) {
	read := func(thread int, file string) string {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", thread, file))
		if err != nil {
			t.Skipf("the test requires CAP_SYS_NICE and CAP_SYS_PTRACE: %v", err)
		}
		return strings.TrimSpace(string(text))
	}
	await(t, "the thread to sleep like the monitor", func() bool {
		call := read(monitorThread(), "syscall")
		return strings.HasPrefix(call, fmt.Sprint(syscall.SYS_NANOSLEEP, " "))
	})
	initial, main := read(monitorThread(), "timerslack_ns"), read(os.Getpid(), "timerslack_ns")
	for _, step := range []struct {
		slack time.Duration
		want  string
	}{{time.Millisecond, "1000000"}, {250 * time.Microsecond, "250000"}, {0, initial}} {
		SetSlack(step.slack)
		await(t, "a slack of "+step.want, func() bool { return read(monitorThread(), "timerslack_ns") == step.want })
		if got := read(os.Getpid(), "timerslack_ns"); got != main {
			t.Errorf("the slack of the main thread has changed from %s to %s ns", main, got)
		}
	}
}
