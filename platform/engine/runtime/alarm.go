package runtime

import (
	"sync/atomic"
	"time"
)

// alarm interrupts an idle task at a deadline. A task that idles between all its elements mostly postpones the deadline.
// Resetting a timer each time would cost more than the elements, so the alarm keeps the earlier deadline instead.
type alarm struct {
	timer    *time.Timer
	deadline time.Time // zero if the alarm is not set
	rang     atomic.Bool
}

func newAlarm(interrupt func()) *alarm {
	a := &alarm{deadline: time.Now().Add(TickEvery)}
	a.timer = time.AfterFunc(TickEvery, func() {
		a.rang.Store(true)
		interrupt()
	})
	return a
}

// set makes the alarm expire after a duration, or earlier.
func (a *alarm) set(after time.Duration) {
	if deadline := time.Now().Add(after); a.deadline.IsZero() || deadline.Before(a.deadline) {
		a.deadline = deadline
		a.timer.Reset(after)
	}
}

// expired reports whether the alarm has expired since the last call.
func (a *alarm) expired() bool {
	if !a.rang.Swap(false) {
		return false
	}
	a.deadline = time.Time{}
	return true
}

func (a *alarm) stop() { a.timer.Stop() }
