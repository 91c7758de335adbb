package runtime

import (
	"context"
	"time"
)

// atWork says that the task has something to do from now on.
func (t *Task) atWork() time.Time {
	t.admit()
	now := time.Now()
	t.busy.Start(now)
	return now
}

// offWork says that it has nothing more to do.
func (t *Task) offWork() { t.busy.Stop(time.Now()) }

// tryReceive does not lock an empty channel, unlike a select statement with several channels.
func tryReceive[T any](c <-chan T) (value T, ok bool) {
	select {
	case value = <-c:
		return value, true
	default:
		return value, false
	}
}

// serveRequest returns a failure, or handles a trigger and a query that are waiting.
func (t *Task) serveRequest() (handled bool, err error) {
	if err, failed := tryReceive(t.failure); failed {
		return true, err
	}
	b, triggered := tryReceive(t.control)
	if triggered {
		if err := t.onTrigger(b); err != nil {
			return true, err
		}
	}
	if l, asked := tryReceive(t.looks); asked {
		return true, t.onLook(l)
	}
	return triggered, nil
}

// runSource polls the source as long as it has something, and otherwise waits.
func (t *Task) runSource(ctx context.Context) error {
	alarm := newAlarm(t.interrupt)
	defer alarm.stop()
	defer t.offWork()
	start := t.atWork()
	fired, turns := start, turnTimer{began: start}
	for {
		now := time.Now()
		if now.Sub(fired) >= TickEvery/2 { // also while the source never rests
			t.busy.Lap(now)
			fired = now
			if err := t.fireTimers(); err != nil {
				return err
			}
		}
		turns.share(now)
		if handled, err := t.serveRequest(); err != nil || ctx.Err() != nil {
			return err
		} else if handled {
			continue
		}
		if !t.drained && !t.ended && (!t.services.Checkpoints.Paused() || t.chain.inTransaction()) {
			more, err := t.poll()
			if err != nil {
				return t.chain.nodes[0].wrap(err)
			}
			if err := t.completeDelayed(); err != nil {
				return err
			}
			if t.chain.source.Done() && !more {
				if err := t.endSource(); err != nil {
					return err
				}
				continue
			}
			if more {
				continue
			}
		}
		t.offWork()
		alarm.set(t.untilTimer())
		select {
		case <-t.interrupts:
			start = t.atWork()
		case l := <-t.looks:
			start = t.atWork()
			if err := t.onLook(l); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		if tryReceive(t.wake); alarm.expired() { // the next poll handles the wake-up
			fired = time.Time{}
		}
		turns.began = start
		t.still.Store(0)
	}
}

// runInputs handles what arrives in the inbox.
func (t *Task) runInputs(ctx context.Context) error {
	alarm := newAlarm(t.interrupt)
	defer alarm.stop()
	defer t.offWork()
	start := t.atWork()
	fired, last, turns := start, start, turnTimer{began: start}
	t.inputPacer, t.leadLimit = t.newInputPacer(), t.newLeadLimit()
	for {
		// Triggers come first. If they competed with an operator that is always awake, they would pile up.
		for len(t.control) > 0 {
			if err := t.onTrigger(<-t.control); err != nil {
				return err
			}
		}
		_, err := t.serveRequest() // requests and wake-ups are handled even if there is always input
		if _, woken := tryReceive(t.wake); woken && err == nil {
			err = t.onWake()
		}
		if err != nil {
			return err
		}
		select {
		case m := <-t.spec.Inbox.C: // work first, as long as there is some
			err = t.onMessage(m)
		default:
			if err := t.flush(); err != nil {
				return err
			}
			t.rest()
			t.offWork()
			alarm.set(t.untilDelayedInput(t.chain.untilWatermark(t.untilTimer())))
			select {
			case m := <-t.spec.Inbox.C:
				start = t.atWork()
				err = t.onMessage(m)
			case <-t.interrupts:
				start = t.atWork()
			case l := <-t.looks:
				start = t.atWork()
				err = t.onLook(l)
			}
			if alarm.expired() {
				fired = time.Time{} // due now, however recent the last firing was
				if err == nil && t.paced() {
					err = t.relieve()
				}
			}
			turns.began, last = start, start
			t.still.Store(0)
		}
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		// A busy inbox must not keep timers waiting, nor who asks how busy the task is.
		now := time.Now()
		if t.cycle == nil { // a cycle has its own flow control
			t.spec.Inbox.Pace(now.Sub(last))
		}
		last = now
		if now.Sub(fired) >= TickEvery/2 {
			t.busy.Lap(now)
			fired = now
			if err := t.fireTimers(); err != nil {
				return err
			}
		}
		turns.share(now)
	}
}

func (t *Task) advanceClock() {
	t.clock = max(t.clock, sinceMicros(t.services.Clock()))
	for _, n := range t.chain.nodes {
		if n.state != nil {
			n.state.Advance(t.clock)
		}
	}
}

// measureEvery (microseconds) is how often a task says what its state takes, barriers aside.
const measureEvery = 500_000

func (t *Task) fireTimers() error {
	t.advanceClock()
	t.capacity.tick()
	if t.clock-t.measured >= measureEvery {
		t.measured = t.clock
		for _, n := range t.chain.nodes {
			if n.state != nil {
				n.measure()
			}
		}
	}
	t.restoring = t.chain.restore()
	if job := &t.spec.Job; job.Ephemeral && !job.Bounded {
		if err := t.chain.settleErrors(t.clock - errorDelayMicros); err != nil {
			return err
		}
	}
	if err := t.chain.sendDueWatermarks(); err != nil {
		return err
	}
	if err := t.flush(); err != nil || t.calm() {
		return err
	}
	return t.chain.timers(t.clock)
}

// timerStep (microseconds) is what timers are waited for in: thousands that are due
// within one are one round of work, not as many.
const timerStep = 1000

// untilTimer is how long the task may sleep.
func (t *Task) untilTimer() time.Duration {
	if t.restoring {
		return restorePause
	}
	now := sinceMicros(t.services.Clock())
	at, ok := t.chain.nextTimer(now)
	t.rested(at, ok)
	switch {
	case t.chain.behind():
		return TickEvery // what has expired goes also while nothing comes
	case !ok || t.calm():
		return time.Second
	case t.crowded():
		return TickEvery / 2 // what is due waits for room, and gets no sooner there by asking
	}
	if at-now >= time.Second.Microseconds() {
		return time.Second
	}
	at = (at + timerStep - 1) / timerStep * timerStep
	return max(time.Duration(at-now)*time.Microsecond, 0)
}
