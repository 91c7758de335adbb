// Package quota holds the guests of a namespace to what it may use of one
// process: their time by slowing its tasks between calls, their memory by
// refusing instances. It must not know what guests do, nor who sets limits.
package quota

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/stopwatch"
)

// Burst is the guest time that a namespace may save up while it is idle.
const Burst = 100 * time.Millisecond

// lookAgain bounds a pause, so that a limit that was raised counts soon.
const lookAgain = 100 * time.Millisecond

// whole is a CPU, in the unit of shares.
const whole = 1000

// Limits bound the guests of a namespace in this process; zero means no bound.
type Limits struct {
	Share       int // of the time of a CPU, in thousandths
	MemoryBytes int64
}

// Accounts are those of all namespaces. The zero value has no limits.
type Accounts struct {
	threads threads
	turns   turns

	mu   sync.Mutex // guards what follows
	list map[string]*Account
}

// Of is the account of a namespace: the same one at every call.
func (s *Accounts) Of(namespace string) *Account {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.list[namespace]
	if a == nil {
		s.turns.look()
		a = &Account{namespace: namespace, threads: &s.threads, turns: &s.turns}
		if s.list == nil {
			s.list = make(map[string]*Account)
		}
		s.list[namespace] = a
	}
	return a
}

// Account is what a namespace uses. Any goroutine.
//
// Guest time is a bucket that fills at the namespace's share and may be overdrawn:
// how long a call takes is known only when it is over. Whoever comes while it is
// overdrawn waits until it is not. On average all tasks of the namespace together
// get the share, whatever the length of calls.
//
// A namespace with a limit runs no more calls at once than its share has CPUs,
// rounded up: tasks that were all let go in the moment when the bucket is full
// again would take every CPU from the neighbours for the length of a call.
type Account struct {
	namespace string
	threads   *threads
	turns     *turns
	party     party        // the lock of turns guards it
	share     atomic.Int64 // thousandths; 0: calls cost one load

	mu       sync.Mutex      // guards what follows
	running  int             // turns that are taken
	line     []chan struct{} // who waits for one, first come, first served; closed when it is theirs
	memory   int64           // limit; 0: none
	reserved int64
	balance  time.Duration // of guest time
	charged  time.Duration // ever
	settled  time.Time     // when balance was right
}

// Limit sets the limits. Memory that is reserved already stays.
func (a *Account) Limit(l Limits) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.memory = l.MemoryBytes
	old := a.share.Load()
	if int64(l.Share) == old {
		return
	}
	now := time.Now()
	if old == 0 {
		a.balance = Burst
	} else {
		a.settle(now, old)
	}
	a.settled = now
	a.share.Store(int64(l.Share))
	a.admit()
}

// Turn is the leave to run one call. The zero value is that of nobody.
type Turn struct {
	account *Account
	free    bool // the namespace has no limit, and takes turns with others
	short   bool // the namespace has used up most of what it saved
}

// Apart says that the namespace is at its limit: the call is for RunApart.
func (t Turn) Apart() bool { return t.short }

// RunApart makes the call on a thread with a low priority, and returns after it. It
// tells the processor time that it took, which is what is charged: such a thread waits
// for others, and its namespace would get less than its share.
func (t Turn) RunApart(call func()) (took time.Duration) { return t.account.threads.run(call) }

// Begin returns when a guest of the namespace may run; context.Canceled when ending
// closes first. The turn has to be ended. held, which may be nil, runs while a limit holds
// the call back: that can be for longer than anybody looks who asks what is slow.
func (a *Account) Begin(ending <-chan struct{}, held *stopwatch.Watch) (Turn, error) {
	if a.share.Load() == 0 {
		if err := a.turns.begin(a, ending); err != nil {
			return Turn{}, err
		}
		return Turn{account: a, free: true}, nil
	}
	if held != nil {
		held.Start(time.Now())
		defer func() { held.Stop(time.Now()) }()
	}
	if err := a.queue(ending); err != nil {
		return Turn{}, err
	}
	for {
		pause, short := a.pause(time.Now())
		if pause <= 0 {
			return Turn{account: a, short: short}, nil
		}
		timer := time.NewTimer(min(pause, lookAgain))
		select {
		case <-timer.C:
		case <-ending:
			timer.Stop()
			Turn{account: a}.End(0)
			return Turn{}, context.Canceled
		}
	}
}

// queue takes a turn, in the order of asking.
func (a *Account) queue(ending <-chan struct{}) error {
	mine := make(chan struct{})
	a.mu.Lock()
	a.line = append(a.line, mine)
	a.admit()
	a.mu.Unlock()
	select {
	case <-mine:
		return nil
	case <-ending:
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if at := slices.Index(a.line, mine); at >= 0 {
		a.line = slices.Delete(a.line, at, at+1)
	} else {
		a.running--
		a.admit()
	}
	return context.Canceled
}

// admit gives turns to those who wait, as many as there are; the lock is held.
func (a *Account) admit() {
	share := int(a.share.Load())
	most := (share + whole - 1) / whole
	for len(a.line) > 0 && (a.running < most || share == 0) {
		close(a.line[0])
		a.line = slices.Delete(a.line, 0, 1)
		a.running++
	}
}

// End gives the turn back and charges the time that the guest took.
func (t Turn) End(took time.Duration) {
	a := t.account
	if a == nil {
		return
	}
	if t.free {
		a.turns.end(a, took)
		return
	}
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running--
	if share := a.share.Load(); share > 0 {
		a.charged += took
		a.balance -= took // first: what came during the call was not lost to a full bucket
		a.settle(now, share)
	}
	a.admit()
}

// Charged is the time that was charged since there was a limit.
func (a *Account) Charged() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.charged
}

// pause is how long it takes until the bucket is not overdrawn, and whether it is
// less than half full.
func (a *Account) pause(now time.Time) (wait time.Duration, short bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	share := a.share.Load()
	if share == 0 {
		return 0, false
	}
	a.settle(now, share)
	if a.balance >= 0 {
		return 0, a.balance < Burst/2
	}
	// Rounded up, or a pause of nothing would be asked for again and again.
	return (-a.balance*whole + time.Duration(share) - 1) / time.Duration(share), true
}

// settle fills the bucket with what has come since.
func (a *Account) settle(now time.Time, share int64) {
	passed := now.Sub(a.settled)
	if passed <= 0 {
		return // another goroutine has read the clock later and was here first
	}
	if missing := Burst - a.balance; passed >= missing*whole/time.Duration(share) {
		a.balance, a.settled = Burst, now
		return
	}
	come := passed * time.Duration(share) / whole
	a.balance += come
	// What is less than a nanosecond of guest time stays to be counted.
	a.settled = a.settled.Add(come * whole / time.Duration(share))
}

// Reserve takes memory for an instance, the most that it may grow to; Release gives it back.
func (a *Account) Reserve(bytes int64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.memory > 0 && a.reserved+bytes > a.memory {
		return &MemoryError{Namespace: a.namespace, Limit: a.memory, Reserved: a.reserved, Wanted: bytes}
	}
	a.reserved += bytes
	return nil
}

// HasRoomForCache reports whether half of the memory would remain free after a reservation.
func (a *Account) HasRoomForCache(bytes int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.memory == 0 || a.reserved+bytes <= a.memory/2
}

// Release gives memory back.
func (a *Account) Release(bytes int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reserved -= bytes
}

// MemoryError refuses an instance.
type MemoryError struct {
	Namespace               string
	Limit, Reserved, Wanted int64 // bytes
}

func (e *MemoryError) Error() string {
	// Short, because a status shows the beginning of a long text.
	return fmt.Sprintf("namespace %s requires %s of Wasm memory on this worker, but its limit is %s; raise the limit with: weir namespace limit "+
		"%s --memory %[2]s",
		e.Namespace, mib(e.Reserved+e.Wanted), mib(e.Limit), e.Namespace)
}

// UserFault marks the error for whoever decides about restarts.
func (e *MemoryError) UserFault() bool { return true }

// NamespaceLimit reports that raising a limit of the namespace fixes the error.
func (e *MemoryError) NamespaceLimit() bool { return true }

// mib writes bytes as the command line reads them, rounded up.
func mib(bytes int64) string { return fmt.Sprintf("%dMiB", (bytes+1<<20-1)>>20) }
