package guest

import "iter"

// Branch is a coroutine of a workflow's handler.
type Branch struct {
	Future
	Err  error
	Read bool // the handler has received Err
	Lost bool // it has lost a race

	compensates bool // it precedes the cancellation, so it finishes even if it has lost

	parent *Branch
	next   func() (struct{}, bool)
	yield  func(struct{}) bool
	stop   func()
}

// branchStopped is the panic that unwinds an unfinished branch. An error would run the branch's error handling, whose
// state changes would be stored with those of the handler.
type branchStopped struct{}

// branchPanic is a panic that was formatted on the stack of its branch.
type branchPanic string

// Go starts a branch and runs it until it first waits.
func (s *Scheduler) Go(run func() error) *Branch {
	b := &Branch{Future: Future{Scheduler: s}, parent: s.current}
	s.branches = append(s.branches, b)
	b.next, b.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if why := recover(); why != nil && why != (branchStopped{}) {
				panic(branchPanic(panicked(why)))
			}
		}()
		b.yield = yield
		b.Err = run()
	})
	b.resume()
	return b
}

func (b *Branch) resume() {
	s, outer := b.Scheduler, b.Scheduler.current
	s.current = b
	defer func() { s.current = outer }()
	if _, paused := b.next(); !paused {
		b.next, b.yield, b.stop = nil, nil, nil // releases the variables of its function
		s.complete(&b.Future)
	}
}

func (b *Branch) pause() {
	if !b.yield(struct{}{}) {
		panic(branchStopped{})
	}
}

// optional reports whether the branch has lost a race, or is part of an unfinished branch that has.
func (b *Branch) optional() bool {
	for p := b.parent; p != nil; p = p.parent {
		if p.Lost && p.order == 0 {
			return true
		}
	}
	return b.Lost
}

// Join waits for all branches that are not optional, and returns the first of their errors that nobody has read.
func (s *Scheduler) Join() error {
	joined := 0
	s.runUntil(func() bool {
		for joined < len(s.branches) && (s.branches[joined].order > 0 || s.branches[joined].optional() && !s.branches[joined].compensates) {
			joined++
		}
		return joined == len(s.branches)
	})
	for _, b := range s.branches {
		if b.Err != nil && !b.Read && !b.optional() {
			return b.Err
		}
	}
	return nil
}

// Close ends the goroutines of the unfinished branches. Their deferred functions cannot start steps or send messages.
func (s *Scheduler) Close() {
	suspended := s.call.Suspended
	s.call.Suspended = true
	for _, b := range s.branches {
		if b.stop != nil {
			b.stop()
		}
	}
	s.call.Suspended = suspended
}
