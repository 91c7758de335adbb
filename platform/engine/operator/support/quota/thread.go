package quota

import (
	"runtime"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/maxprocs"
)

// idleThread is how long a thread waits for the next call before it ends.
const idleThread = 10 * time.Second

// Stretch is by how much longer a call may take that runs apart. Time limits are to be
// as much longer, or calls would end for what others do.
const Stretch = 10

// threads run the calls of namespaces that are at their limit, on threads of the
// operating system with a low priority. Go cannot interrupt a call of a guest, so on
// an ordinary thread it holds one of few processors for its whole length, and the
// neighbours' work waits; here the system takes the processor away from it. For that
// Go has a processor to spare as long as there is such a thread.
//
// A priority is lowered freely, but raised by the privileged alone. So a thread never
// comes back among the others: it ends with its goroutine.
type threads struct {
	mu     sync.Mutex // guards what follows
	number int
	idle   []*thread

	removeSpare func()
}

type thread struct {
	work chan func()
	done chan outcome
}

type outcome struct {
	failed any // what the call panicked with; nil: it returned
	took   time.Duration
}

// run makes a call and returns after it, with the processor time that it took; a panic
// in it is the caller's.
func (s *threads) run(call func()) time.Duration {
	t := s.take()
	t.work <- call
	out := <-t.done
	s.mu.Lock()
	s.idle = append(s.idle, t)
	s.mu.Unlock()
	if out.failed != nil {
		panic(out.failed)
	}
	return out.took
}

// take gives a thread that was used lately, or a new one.
func (s *threads) take() *thread {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := len(s.idle) - 1; last >= 0 {
		t := s.idle[last]
		s.idle = s.idle[:last]
		return t
	}
	if s.number++; s.number == 1 {
		s.removeSpare = maxprocs.AddSpare()
	}
	t := &thread{work: make(chan func()), done: make(chan outcome)}
	go s.serve(t)
	return t
}

// serve ends when nobody has needed the thread for a while.
func (s *threads) serve(t *thread) {
	runtime.LockOSThread() // and never unlocked: so the thread ends with the goroutine
	lowerPriority()
	patience := time.NewTimer(idleThread)
	defer patience.Stop()
	for {
		select {
		case call := <-t.work:
			before := ThreadTime()
			failed := panicOf(call)
			t.done <- outcome{failed, ThreadTime() - before}
			patience.Reset(idleThread)
		case <-patience.C:
			if s.leave(t) {
				return
			}
			patience.Reset(idleThread)
		}
	}
}

// leave takes an idle thread away; false if somebody has taken it meanwhile.
func (s *threads) leave(t *thread) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, other := range s.idle {
		if other == t {
			s.idle = append(s.idle[:i], s.idle[i+1:]...)
			if s.number--; s.number == 0 {
				s.removeSpare()
			}
			return true
		}
	}
	return false
}

func panicOf(call func()) (failed any) {
	defer func() { failed = recover() }()
	call()
	return nil
}
