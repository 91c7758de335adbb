package quota

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/maxprocs"
)

// rivalFor is how long a namespace counts as competing for CPUs after it last had to request one.
const rivalFor = 100 * time.Millisecond

// turns shares the CPUs fairly among namespaces without a limit. Go schedules by task, so a namespace with a hundred
// tasks would starve a namespace with one.
//
// While there are no more calls than CPUs, a call costs two atomic additions. If a single namespace has more, no call
// waits. Otherwise one call runs per CPU, and the namespace that has used the least CPU time is next. It waits for a
// running call to end, which takes about a millisecond.
type turns struct {
	running atomic.Int64
	queued  atomic.Int64 // the number of waiting calls; changed under the lock
	most    atomic.Int64 // the number of CPUs

	mu     sync.Mutex // guards what follows, and the party of each account
	rivals []*Account // that have recently had to request a CPU
}

// party is the scheduling state of a namespace.
type party struct {
	line  []chan struct{} // waiting calls in FIFO order; closing a channel admits its call
	asked time.Time
	spent time.Duration // CPU time used while others waited; starts at the minimum of its rivals
}

// begin returns when a call may run. The caller must call end.
func (s *turns) begin(a *Account, ending <-chan struct{}) error {
	if s.running.Add(1) <= s.most.Load() && s.queued.Load() == 0 {
		return nil
	}
	s.mu.Lock()
	s.ask(a, time.Now())
	if len(s.rivals) < 2 || s.running.Load() <= s.most.Load() && s.queued.Load() == 0 {
		s.mu.Unlock()
		return nil
	}
	mine := make(chan struct{})
	a.party.line = append(a.party.line, mine)
	s.running.Add(-1)
	s.queued.Add(1)
	s.admit()
	s.mu.Unlock()
	select {
	case <-mine:
		return nil
	case <-ending:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := slices.Index(a.party.line, mine); at >= 0 {
		a.party.line = slices.Delete(a.party.line, at, at+1)
		s.queued.Add(-1)
	} else {
		s.running.Add(-1)
		s.admit()
	}
	return context.Canceled
}

// end admits the next waiting call.
func (s *turns) end(a *Account, took time.Duration) {
	s.running.Add(-1)
	if s.queued.Load() == 0 {
		return // a call that starts waiting after this decrement checks for a free CPU itself
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a.party.spent += took
	s.admit()
}

// ask records that a namespace requires more CPUs than are free, and removes the namespaces that no longer do. The lock is held.
func (s *turns) ask(a *Account, now time.Time) {
	s.rivals = slices.DeleteFunc(s.rivals, func(o *Account) bool {
		return o != a && len(o.party.line) == 0 && now.Sub(o.party.asked) > rivalFor
	})
	if !slices.Contains(s.rivals, a) {
		for i, o := range s.rivals { // a namespace does not accumulate credit while it is inactive
			if i == 0 || o.party.spent < a.party.spent {
				a.party.spent = o.party.spent
			}
		}
		s.rivals = append(s.rivals, a)
	}
	a.party.asked = now
}

// admit starts waiting calls while CPUs are free. The lock is held.
func (s *turns) admit() {
	for s.queued.Load() > 0 && s.running.Load() < s.most.Load() {
		var next *Account
		for _, a := range s.rivals {
			if len(a.party.line) > 0 && (next == nil || a.party.spent < next.party.spent) {
				next = a
			}
		}
		close(next.party.line[0])
		next.party.line = slices.Delete(next.party.line, 0, 1)
		s.running.Add(1)
		s.queued.Add(-1)
	}
}

// look updates the number of CPUs.
func (s *turns) look() { s.most.Store(int64(maxprocs.Available())) }
