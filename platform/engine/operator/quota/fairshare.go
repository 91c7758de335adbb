package quota

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// rivalFor is how long a namespace counts as one that wants processors after it had to ask for one.
const rivalFor = 100 * time.Millisecond

// turns lets namespaces without a limit take turns at the processors. Go shares them out by
// tasks, so that a namespace with a hundred of them would leave little to one that has one.
//
// As long as there are no more calls than processors a call costs two atomic additions, and
// where one namespace alone has more, nobody waits. Otherwise as many calls run as there are
// processors, and whose namespace has had the least time is next: it waits for the end of a
// call, which takes about a millisecond.
type turns struct {
	running atomic.Int64
	queued  atomic.Int64 // who waits; changed under the lock
	most    atomic.Int64 // processors

	mu     sync.Mutex // guards what follows, and the party of each account
	rivals []*Account // that had to ask lately
}

// party is what turns know of a namespace.
type party struct {
	line  []chan struct{} // first come, first served; closed when it is their turn
	asked time.Time
	spent time.Duration // while others waited; not less than of those that it came to
}

// begin returns when a call may run. It has to be ended.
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

// end lets the next one run.
func (s *turns) end(a *Account, took time.Duration) {
	s.running.Add(-1)
	if s.queued.Load() == 0 {
		return // who begins to wait now looks for room itself, behind this subtraction
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a.party.spent += took
	s.admit()
}

// ask notes that a namespace wants more than is free, and forgets those that do so no more. The
// lock is held.
func (s *turns) ask(a *Account, now time.Time) {
	s.rivals = slices.DeleteFunc(s.rivals, func(o *Account) bool {
		return o != a && len(o.party.line) == 0 && now.Sub(o.party.asked) > rivalFor
	})
	if !slices.Contains(s.rivals, a) {
		for i, o := range s.rivals { // what it did not use while it was away is not saved up
			if i == 0 || o.party.spent < a.party.spent {
				a.party.spent = o.party.spent
			}
		}
		s.rivals = append(s.rivals, a)
	}
	a.party.asked = now
}

// admit lets those run for whom there is room. The lock is held.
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

// look finds out how many processors there are.
func (s *turns) look() { s.most.Store(int64(runtime.GOMAXPROCS(0))) }
