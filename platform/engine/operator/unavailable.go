package operator

import (
	"sync"
	"time"
)

// Hear records why an external system is unavailable. An empty reason clears it. It is safe for
// concurrent use.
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

// Newest returns the operator's current problem: an unresponsive system, or else the last Problem.
func (m *Meter) Newest() Problem {
	if p := m.Away.Load(); p != nil {
		return Problem{Text: p.Text, Micros: time.Now().UnixMicro(), Since: p.Since} // it is ongoing
	}
	if p := m.Problem.Load(); p != nil {
		return *p
	}
	return Problem{}
}

// silence is how long an external system may take before it is reported as unresponsive.
const silence = 2 * time.Second

// Wait reports an external system as unresponsive if a request is slow, long before it fails. A
// connector can report a more precise reason with Hear. It is not safe for concurrent use.
type Wait struct {
	meter *Meter
	text  string
	timer *time.Timer

	mu    sync.Mutex // guards the fields below
	since time.Time  // zero if no request is in progress
	told  *Problem
}

// NewWait returns a Wait with a message. Call Begin and End around each request.
func NewWait(m *Meter, text string) *Wait { return &Wait{meter: m, text: text} }

// Begin marks the start of a request.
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
		return // the request has just ended, and another may have started
	}
	at := w.since.UnixMicro()
	if p := (&Problem{Text: w.text, Micros: at, Since: at}); w.meter.Away.CompareAndSwap(nil, p) {
		w.told = p
	}
}

// End marks the request as completed or abandoned.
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
