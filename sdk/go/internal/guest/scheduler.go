package guest

import (
	"container/list"
	"errors"

	"github.com/weirstream/weir/sdk/go/internal/abi"
)

// Scheduler runs one handler of a workflow and its branches. Only one of them runs at a time. The handler runs on the
// goroutine of the call and resumes the branches whenever it waits. The scheduler requests a completion only when
// nothing can run, so the order of the completions determines the whole schedule.
type Scheduler struct {
	Canceled bool // a step has been canceled

	call      *Call
	steps     int             // the index of the next step
	pending   map[int]*Future // by index
	completed int             // the order of the latest completed future
	branches  []*Branch
	ready     []*Branch
	current   *Branch // nil while the handler itself runs
}

// Future is the eventual outcome of a step or a branch.
type Future struct {
	Scheduler *Scheduler
	Response  *Response // of a completed step
	// Accept is optional. If it returns false, it has started another step for the future.
	Accept func(*Response) bool

	index   int       // of its latest step
	order   int       // 0 until it has completed
	waiters list.List // of *waiter
}

// waiter is one wait for any of several futures.
type waiter struct {
	branch *Branch // nil for the handler itself
	woken  bool
}

// NewScheduler returns the scheduler for the current cause. The caller must close it.
func NewScheduler(c *Call) *Scheduler { return &Scheduler{call: c, pending: map[int]*Future{}} }

// Start issues a step that completes a future.
func (s *Scheduler) Start(f *Future, request []byte) {
	s.call.Issue(request)
	f.Scheduler, f.index = s, s.steps
	s.pending[f.index] = f
	s.steps++
}

// Withdraw ends a future's step, unless it is not pending or another branch awaits it. It reports whether it did.
func (s *Scheduler) Withdraw(f *Future) bool {
	if s.pending[f.index] != f || f.waiters.Len() > 0 {
		return false
	}
	delete(s.pending, f.index)
	s.call.withdraw(f.index)
	return true
}

// Await returns the position of the future that completed first, or -1 if the handler is suspended.
func (s *Scheduler) Await(futures ...*Future) int {
	if first := earliest(futures); first >= 0 || s.call.Suspended {
		return first
	}
	w, entries := &waiter{branch: s.current}, make([]*list.Element, len(futures))
	for i, f := range futures {
		entries[i] = f.waiters.PushBack(w)
	}
	if w.branch != nil {
		w.branch.pause()
	} else {
		s.runUntil(func() bool { return w.woken })
	}
	for i, f := range futures {
		f.waiters.Remove(entries[i])
	}
	return earliest(futures)
}

func earliest(futures []*Future) int {
	first := -1
	for i, f := range futures {
		if f.order > 0 && (first < 0 || f.order < futures[first].order) {
			first = i
		}
	}
	return first
}

// runUntil runs branches and delivers completions until a condition holds or the handler is suspended.
func (s *Scheduler) runUntil(done func() bool) {
	for !s.call.Suspended {
		switch {
		case len(s.ready) > 0:
			b := s.ready[0]
			s.ready = s.ready[1:]
			b.resume()
		case done():
			return
		default:
			s.deliver()
		}
	}
}

func (s *Scheduler) deliver() {
	if len(s.pending) == 0 {
		s.call.Fault(abi.CodeUser, errors.New("deadlock: the branches of the handler are waiting for each other"))
	}
	r := s.call.nextCompletion()
	if r == nil {
		return
	}
	f := s.pending[r.Index]
	if f == nil {
		Fatal("the host completed a step that is not pending")
	}
	delete(s.pending, r.Index)
	if r.Code == "canceled" && !s.Canceled {
		s.Canceled = true
		for _, b := range s.branches {
			b.compensates = true
		}
	}
	if f.Accept == nil || f.Accept(r) {
		f.Response = r
		s.complete(f)
	}
}

func (s *Scheduler) complete(f *Future) {
	s.completed++
	f.order = s.completed
	for e := f.waiters.Front(); e != nil; e = e.Next() {
		if w, ok := e.Value.(*waiter); ok && !w.woken {
			if w.woken = true; w.branch != nil {
				s.ready = append(s.ready, w.branch)
			}
		}
	}
}
