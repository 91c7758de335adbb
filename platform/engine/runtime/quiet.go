package runtime

import "sync/atomic"

// Order is what tasks of a cycle are to do next so that it comes to its end.
type Order int

// The orders.
const (
	GoOn   Order = iota
	BeCalm       // fire no timers from now on: nothing begins by itself any more
	End          // nothing moves, and nothing can
)

// Rest is what a task of a cycle said of itself when it last had nothing to do.
type Rest struct {
	Handled uint64 // batches that came round to it, with all that it did because of them
	Calls   int    // to the outside, whose results are still to come
	Closed  bool   // nothing comes from outside any more
	Calm    bool   // it fires no timers any more
}

// motion is what a task of a cycle publishes, and the order that it was given.
type motion struct {
	handled, sent atomic.Uint64
	calls, order  atomic.Int64
	closed, calm  atomic.Bool
}

// Quiet decides whether a cycle has come to its end. No task can see that, and
// nobody can look at all at once; but the counts never go back. So if they are
// equal though every task's rest was read before the first of sent was, then all
// that had been sent when the last rest was read had been handled by then, and
// nothing has been sent since. Timers could still begin something: they are
// stopped, and it is looked again.
func Quiet(rests []Rest, sent []uint64) Order {
	var handled, all uint64
	calm := true
	for i, r := range rests {
		if !r.Closed || r.Calls > 0 {
			return GoOn
		}
		handled += r.Handled
		all += sent[i]
		calm = calm && r.Calm
	}
	switch {
	case handled != all:
		return GoOn
	case !calm:
		return BeCalm
	}
	return End
}

// Cyclic says whether the task is part of a cycle.
func (t *Task) Cyclic() bool {
	for _, e := range t.spec.Edges {
		if e.Edge.Feedback {
			return true
		}
	}
	return false
}

// Rest reads what a task of a cycle has published. What it says of calls, of the
// outside and of timers is as new as Handled, or newer.
func (t *Task) Rest() Rest {
	handled := t.motion.handled.Load()
	return Rest{Handled: handled, Calls: int(t.motion.calls.Load()), Closed: t.motion.closed.Load(), Calm: t.motion.calm.Load()}
}

// Sent is how many batches the task has sent round so far.
func (t *Task) Sent() uint64 { return t.motion.sent.Load() }

// Obey gives a task of a cycle an order, from any goroutine.
func (t *Task) Obey(o Order) {
	t.motion.order.Store(int64(o))
	t.signal()
}

// rest publishes how a task stands that has nothing to do.
func (t *Task) rest() {
	if t.cycle == nil {
		return
	}
	m := &t.motion
	m.calls.Store(int64(t.chain.pending()))
	m.closed.Store(t.cycle.outside == 0)
	m.calm.Store(t.calm())
	m.handled.Store(t.cycle.handled) // last: see Rest
}

// calm says whether timers have been stopped.
func (t *Task) calm() bool { return Order(t.motion.order.Load()) >= BeCalm }

// endCycle ends what comes round, once it has been ordered.
func (t *Task) endCycle() error {
	if t.cycle == nil || t.ended || Order(t.motion.order.Load()) != End {
		return nil
	}
	for input, in := range t.cycle.inputs {
		if in == nil {
			continue
		}
		t.open[input] = 0
		for _, r := range t.chain.heads[input] {
			if err := t.chain.endInput(r.node, r.input); err != nil {
				return err
			}
		}
	}
	return t.onAllEnded()
}
