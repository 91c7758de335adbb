package gateway

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/functions"
)

// answersAtOnce is how many calls are given stored answers before these get to run. The
// fewer, the sooner those answer that have waited longest. But on a busy machine each
// such pause takes milliseconds, and a checkpoint has thousands of answers.
const answersAtOnce = 64

// answer is what a call waits for: a reply, or why none can come.
type answer struct {
	reply functions.Reply
	err   error
}

// waiter is a call that waits.
type waiter struct {
	number  uint64 // calls that began to wait earlier have lower ones
	answers chan answer
}

// offer gives an answer unless there is one already.
func (w *waiter) offer(a answer) {
	select {
	case w.answers <- a:
	default:
	}
}

// answered is a stored answer and who waits for it.
type answered struct {
	to    *waiter
	reply functions.Reply
}

// wait has answers to a call given to a waiter.
func (g *Gateway) wait(name string) (*waiter, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.closed:
		return nil, ErrClosed
	case g.pending >= MaxPendingCalls:
		return nil, problem.Hint(fmt.Errorf("%w: the limit is %d", ErrBusy, MaxPendingCalls), "try again shortly, or use weir function send if you do not need a reply")
	}
	g.pending++
	g.waited++
	w := &waiter{number: g.waited, answers: make(chan answer, 1)}
	g.waiting[name] = append(g.waiting[name], w)
	return w, nil
}

// give ends the waiting.
func (g *Gateway) give(name string, w *waiter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending--
	list := slices.DeleteFunc(g.waiting[name], func(other *waiter) bool { return other == w })
	if len(list) == 0 {
		delete(g.waiting, name)
		return
	}
	g.waiting[name] = list
}

// deliver gives an answer that came at once to the calls that wait for it. The
// first one counts: what a function answers besides is passed over.
func (g *Gateway) deliver(r functions.Reply) {
	call, err := functions.ParseCallID(r.Call)
	if err != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, w := range g.waiting[call.Call] {
		w.offer(answer{reply: r})
	}
}

// deliverStored is deliver for an answer that is committed. With a checkpoint
// thousands of them come at once, of each task by itself, and Go would run the calls
// that were woken last first. So they are given out beside the reader, a few at a
// time, to those that have waited longest first.
func (g *Gateway) deliverStored(call functions.CallID, r functions.Reply) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range [...]string{call.Call, committedPrefix + call.Call} {
		for _, w := range g.waiting[name] {
			g.answered = append(g.answered, answered{w, r})
			g.unsorted = true
		}
	}
	if len(g.answered) > 0 && !g.answering {
		g.answering = true
		g.tasks.Go(g.giveAnswers)
	}
}

// giveAnswers goes on until there are none.
func (g *Gateway) giveAnswers() {
	var some []answered
	for {
		if some = g.oldest(some[:0]); len(some) == 0 {
			return
		}
		for _, a := range some {
			a.to.offer(answer{reply: a.reply})
		}
		runtime.Gosched()
	}
}

// oldest takes the answers of the calls that have waited longest. None: whoever
// gives them has ended.
func (g *Gateway) oldest(some []answered) []answered {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.unsorted {
		slices.SortStableFunc(g.answered, func(a, b answered) int { return cmp.Compare(a.to.number, b.to.number) })
		g.unsorted = false
	}
	some = append(some, g.answered[:min(len(g.answered), answersAtOnce)]...)
	g.answered = g.answered[len(some):]
	if len(some) == 0 {
		g.answered, g.answering = nil, false
	}
	return some
}
