package runtime

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/store/state"
)

// hooks holds the optional interfaces that a node's operator implements. The others are nil.
type hooks struct {
	async     operator.Async
	scheduler operator.TimerScheduler
	flusher   operator.Flusher
	recorder  operator.Recorder
}

func hooksOf(op operator.Operator) (h hooks) {
	h.async, _ = op.(operator.Async)
	h.scheduler, _ = op.(operator.TimerScheduler)
	h.flusher, _ = op.(operator.Flusher)
	h.recorder, _ = op.(operator.Recorder)
	return h
}

// listener is an operator that is notified of commits. Other goroutines call it, so a hot swap does not replace it.
type listener struct {
	operator.CommitListener
	id string
}

// link lets the open operators find each other, and collects the commit listeners. A source is linked last, because it
// can block while it connects.
func (c *chain) link() error {
	var all []operator.Operator
	for _, n := range c.nodes {
		all = append(all, n.op)
		if l, ok := n.op.(operator.CommitListener); ok {
			c.listeners = append(c.listeners, listener{l, n.spec.ID})
		}
	}
	order := c.nodes
	if c.source != nil {
		order = slices.Concat(order[1:], order[:1])
	}
	for _, n := range order {
		if l, ok := n.op.(operator.Linker); ok {
			if err := l.Link(all); err != nil {
				return n.wrap(err)
			}
		}
	}
	return nil
}

func (n *node) status() operator.Status {
	if n.async == nil {
		return operator.Status{}
	}
	return n.async.Status()
}

// pending returns the number of external calls, or of rows that wait for them, in all operators.
func (c *chain) pending() (total int) {
	for _, n := range c.nodes {
		total += n.status().Pending
	}
	return total
}

// full reports whether any operator applies backpressure.
func (c *chain) full() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.status().Full })
}

// blocks reports whether the head of the chain cannot accept an input.
func (c *chain) blocks(input int) bool { return input < c.nodes[0].status().BlockedInputs }

// nextTimer returns when the operator's Timers method must next be called, or operator.NoTimer.
func (n *node) nextTimer(now int64) int64 {
	next := int64(operator.NoTimer)
	if n.state != nil {
		if at, ok := n.state.NextTimer(state.ProcessingTime); ok {
			next = at
		}
	}
	if n.scheduler != nil {
		return n.scheduler.NextTimer(now, next)
	}
	return next
}

// nextTimer returns the earliest processing-time timer of the chain, or false if there is none.
func (c *chain) nextTimer(now int64) (int64, bool) {
	next := int64(operator.NoTimer)
	for _, n := range c.nodes {
		next = min(next, n.nextTimer(now))
	}
	return next, next != operator.NoTimer
}

// flush makes the operators emit their buffered rows.
func (c *chain) flush() error {
	for _, n := range c.flushers {
		if err := n.flusher.Flush(); err != nil {
			return n.wrap(err)
		}
	}
	return nil
}
