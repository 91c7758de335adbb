package operator

import (
	"sync"
	"time"
)

// Hear notes why something outside does not take or give what it should, for as long as that
// lasts; an empty reason ends it. Any goroutine.
func (m *Meter) Hear(reason string) {
	if reason == "" {
		m.Away.Store(nil)
		return
	}
	now := time.Now().UnixMicro()
	p := &Problem{Text: reason, Micros: now, Since: now}
	if before := m.Away.Load(); before != nil {
		p.Since = before.Since
	}
	m.Away.Store(p)
}

// Newest is what is to be said of the operator: that something does not answer, or else the last
// Problem.
func (m *Meter) Newest() Problem {
	if p := m.Away.Load(); p != nil {
		return Problem{Text: p.Text, Micros: time.Now().UnixMicro(), Since: p.Since} // it lasts
	}
	if p := m.Problem.Load(); p != nil {
		return *p
	}
	return Problem{}
}

// silence is how long something outside may take before people hear that it has not answered.
const silence = 2 * time.Second

// Wait says that something outside has not answered, if it takes long: long before a request has
// failed. A connector that knows more says so by Hear. One goroutine uses it at a time.
type Wait struct {
	meter *Meter
	text  string
	timer *time.Timer

	mu    sync.Mutex // guards what follows
	since time.Time  // zero: nobody waits
	told  *Problem
}

// NewWait makes one with what is said; Begin and End stand around what may take long.
func NewWait(m *Meter, text string) *Wait { return &Wait{meter: m, text: text} }

// Begin begins to wait.
func (w *Wait) Begin() {
	w.mu.Lock()
	w.since = time.Now()
	w.mu.Unlock()
	if w.timer == nil {
		w.timer = time.AfterFunc(silence, w.tell)
	} else {
		w.timer.Reset(silence)
	}
}

func (w *Wait) tell() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.since.IsZero() || time.Since(w.since) < silence {
		return // it has ended just now, and another one may have begun
	}
	at := w.since.UnixMicro()
	if p := (&Problem{Text: w.text, Micros: at, Since: at}); w.meter.Away.CompareAndSwap(nil, p) {
		w.told = p
	}
}

// End says that the answer is there, or that nobody waits for it any more.
func (w *Wait) End() {
	w.timer.Stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = time.Time{}
	if w.told != nil {
		w.meter.Away.CompareAndSwap(w.told, nil)
		w.told = nil
	}
}
