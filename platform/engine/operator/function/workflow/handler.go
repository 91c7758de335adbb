package workflow

import (
	"container/heap"
	"container/list"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
)

// handler is a handler that has started. The exported fields are stored.
type handler struct {
	Journal *replay.Journal    `json:"journal"`
	Code    replay.CodeVersion `json:"code"`
	// Canceled is set by a cancellation. Interrupt stays set until a step has failed because of it.
	Canceled  bool `json:"canceled,omitempty"`
	Interrupt bool `json:"interrupt,omitempty"`
	// Recoverable selects completionProtocol, which alone uses the next fields.
	Recoverable bool `json:"recoverable,omitempty"`
	Round       int  `json:"round,omitempty"`     // the last step that started while no call or request was pending
	Restarts    int  `json:"restarts,omitempty"`  // from a step
	Reacted     int  `json:"reacted,omitempty"`   // the order of the last completion that led to a step or a message
	Rerun       bool `json:"rerun,omitempty"`     // an operator has retried it
	Returned    bool `json:"returned,omitempty"`  // it only waits for its requests
	Bytes       int  `json:"bytes,omitempty"`     // of its responses
	Pages       int  `json:"pages,omitempty"`     // of its journal, after the first
	Continued   bool `json:"continued,omitempty"` // an earlier handler has continued as this one

	message *message // nil until it is needed
	status  functions.WorkflowStatus
	stored  bool
	pending pendingSteps
	// noSignals is set while no buffered signal matches a pending step.
	noSignals bool
	took      time.Duration // by its last call

	// The handlerCache maintains the remaining fields.
	id         string
	element    *list.Element
	weight     int
	dirtyPages map[int]bool
}

// A handler is long if its replay is too expensive to repeat for each step.
const (
	longFromSteps = 16
	longFromTime  = 5 * time.Millisecond
)

func (h *handler) long() bool {
	return h.protocol().incremental() && (len(h.Journal.Steps) >= longFromSteps || h.took >= longFromTime)
}

// blocked reports whether the handler must not run. A compensation must not overtake a request that is being canceled.
func (h *handler) blocked() bool { return h.status.Failure != "" || h.pending.canceling > 0 }

// behind reports whether the handler has something to react to.
func (h *handler) behind() bool { return h.protocol().behind(h) }

// waiting reports whether the handler can run and has received all completions. Only then can a step consume a
// signal or a cancellation, because the handler could otherwise withdraw that step first.
func (h *handler) waiting() bool { return !h.blocked() && !h.behind() }

// pendingSteps indexes the pending steps of a handler, so that no event takes time in proportion to its journal.
type pendingSteps struct {
	total, requests, spilled, canceling, retried, signals int

	first   int                       // no earlier step is pending
	calls   map[string]*replay.Step   // by token
	expired map[string]*replay.Step   // calls that have timed out, by token
	waits   map[string][]*replay.Step // by the signal's type name; they can have completed
	timeout dueHeap                   // its steps can have completed
}

// index builds the indexes after the journal was decoded or truncated.
func (h *handler) index() {
	h.Journal.Index()
	h.pending = pendingSteps{}
	for _, s := range h.Journal.Steps {
		h.add(s)
	}
}

// update changes a step, and keeps the indexes and the stored journal consistent with it.
func (h *handler) update(s *replay.Step, change func()) {
	if s.Pending {
		h.count(s, -1)
	}
	change()
	h.add(s)
	h.touch(s.Number / stepsPerPage)
}

func (h *handler) add(s *replay.Step) {
	if s.Pending {
		h.count(s, 1)
	} else if s.TimedOut && s.Kind == replay.StepCall {
		put(&h.pending.expired, callToken(h.Journal, s), s)
	}
}

func (h *handler) count(s *replay.Step, n int) {
	p := &h.pending
	if p.total, p.first = p.total+n, min(p.first, s.Number); n > 0 && s.Due != 0 {
		heap.Push(&p.timeout, dueStep{s.Due, s})
	}
	switch s.Kind {
	case replay.StepEndpoint:
		if p.requests += n; s.Canceling {
			p.canceling += n
		} else if s.Due != 0 {
			p.spilled += n
		} else if s.Failed {
			p.retried += n
		}
	case replay.StepCall:
		if n > 0 {
			put(&p.calls, callToken(h.Journal, s), s)
		} else {
			delete(p.calls, callToken(h.Journal, s))
		}
	case replay.StepSignal:
		if p.signals += n; n > 0 {
			put(&p.waits, s.Signal, append(p.waits[s.Signal], s))
			h.noSignals = false
		}
	case replay.StepSleep:
	}
}

// put allocates a map on first use.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// awaitingSignal returns the oldest pending step that awaits a signal, or nil. The handler can be nil.
func (h *handler) awaitingSignal(typename string) *replay.Step {
	if h == nil {
		return nil
	}
	for i, s := range h.pending.waits[typename] {
		if s.Pending {
			h.pending.waits[typename] = h.pending.waits[typename][i:]
			return s
		}
	}
	delete(h.pending.waits, typename)
	return nil
}

// nextDue returns the pending step with the earliest Due, or nil. Timers wait for retried requests, which would otherwise
// take effect and still lose their race against a deadline that has passed during the pause.
func (h *handler) nextDue() *replay.Step {
	for q := &h.pending.timeout; q.Len() > 0 && h.pending.retried == 0; heap.Pop(q) {
		if d := (*q)[0]; d.step.Pending && d.step.Due == d.time {
			return d.step
		}
	}
	return nil
}

// awaiting describes the pending steps, of which there must be at least one.
func (h *handler) awaiting() string {
	p, steps := &h.pending, h.Journal.Steps
	for !steps[p.first].Pending {
		p.first++
	}
	if p.total == 1 {
		return steps[p.first].Summary
	}
	return fmt.Sprintf("%s and %d more", steps[p.first].Summary, p.total-1)
}

type dueStep struct {
	time int64
	step *replay.Step
}

type dueHeap []dueStep

func (q *dueHeap) Len() int      { return len(*q) }
func (q *dueHeap) Swap(i, k int) { (*q)[i], (*q)[k] = (*q)[k], (*q)[i] }

func (q *dueHeap) Less(i, k int) bool {
	a, b := (*q)[i], (*q)[k]
	return a.time < b.time || a.time == b.time && a.step.Number < b.step.Number
}

func (q *dueHeap) Push(x any) {
	d, _ := x.(dueStep)
	*q = append(*q, d)
}

func (q *dueHeap) Pop() any {
	*q = (*q)[:len(*q)-1]
	return nil
}
