package workflow

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/store/state"
)

// The names of an address's processing-time timers. A workflow has no timers of its own.
const (
	timerSteps   = iota // the earliest Due of the pending steps
	timerSignals        // buffered signals expire
	timerRun            // a run starts or expires
	timerKeys           // idempotency keys expire
)

const (
	// firingsPerTurn bounds the timers that fire before the task can attend to barriers and input again.
	firingsPerTurn = 256
	// horizonPoll is how often a task checks whether delayed timers can fire.
	horizonPoll = 10 * time.Millisecond
)

// moveTimer replaces the timer at *at with one at to. A time of 0 means no timer.
func (a address) moveTimer(name uint16, at *int64, to int64) {
	if *at != 0 && *at != to {
		a.backend().DeleteTimer(a.slot, state.Timer{Kind: state.ProcessingTime, Name: name, Time: *at})
	}
	if *at = to; to != 0 {
		a.backend().SetTimer(a.slot, state.Timer{Kind: state.ProcessingTime, Name: name, Time: to})
	}
}

// timerHorizon returns the time up to which timers can fire. They wait for the messages that were stored before them.
func (w *Engine) timerHorizon(now int64) int64 {
	if w.head == nil {
		return now
	}
	return w.head.Horizon(now)
}

// NextTimer implements operator.TimerScheduler.
func (w *Engine) NextTimer(now, stored int64) int64 {
	if stored <= now && w.timerHorizon(now) < stored {
		return now + horizonPoll.Microseconds()
	}
	return stored
}

// Timers handles some of the timers that are due.
func (w *Engine) Timers(now int64) error {
	backend := w.ctx.State
	now = w.timerHorizon(now)
	if next, ok := backend.NextTimer(state.ProcessingTime); !ok || next > now || w.ctx.Crowded != nil && w.ctx.Crowded() {
		return nil
	}
	w.beginSlice()
	state.MakeRoom(backend)
	w.due = backend.Due(state.ProcessingTime, now, firingsPerTurn, w.due[:0])
	for _, d := range w.due {
		if err := w.addressAt(d.Slot).fire(d.Timer.Name, now); err != nil {
			return err
		}
	}
	return w.advance()
}

func (a address) fire(timer uint16, now int64) error {
	switch timer {
	case timerRun:
		return a.fireRun()
	case timerKeys:
		a.expireKeys(now)
		return nil
	}
	h, err := a.loadHandler()
	switch {
	case err == nil && h == nil && timer == timerSignals:
		return a.expireSignals()
	case err != nil || h == nil:
		return err
	case !h.waiting(): // a buffered signal can precede the timer
		return a.resume(h)
	case a.w.awaitsFeedback(h):
		a.moveTimer(timerSteps, &h.status.Until, a.w.ctx.Clock()+dispatch.FeedbackGrace.Microseconds())
		return a.storeStatus(h)
	}
	for s := h.nextDue(); s != nil && s.Due <= now; s = h.nextDue() {
		if err := a.expire(h, s); err != nil {
			return err
		}
	}
	return a.resume(h)
}

// awaitsFeedback reports whether a signal or a reply that was sent before the handler's timer may still be in flight.
func (w *Engine) awaitsFeedback(h *handler) bool {
	s := h.nextDue()
	return w.head != nil && s != nil && h.pending.signals+len(h.pending.calls) > 0 && w.head.AwaitsFeedback(s.Due, w.ctx.Clock())
}

// expire handles a step that is due.
func (a address) expire(h *handler, s *replay.Step) error {
	switch s.Kind {
	case replay.StepSleep:
		return a.complete(h, s, outcome{}, nil)
	case replay.StepEndpoint:
		request, err := a.loadRequest(s.Number)
		if err == nil {
			a.queueRequest(h, s, request)
		}
		return err
	default:
		return a.complete(h, s, outcome{Code: codeTimeout, Error: s.Summary + ": timed out"}, nil)
	}
}
