package weirtest

import (
	"encoding/json"
	"slices"
	"strconv"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// The type and the ID prefix of the addresses at which steps receive their outcomes. A callee sees one as its caller.
const (
	stepType   = "io.weir/call"
	stepPrefix = "w/"
)

// step is a call, an endpoint request, a sleep or a signal wait.
type step struct {
	*request
	index      int
	owner      *workflowAddress // nil until it has started
	own        weir.Address
	due        *int64
	signal     sent // that has completed it
	completion []byte
	withdrawn  bool
}

func (s *step) String() string {
	switch s.Step {
	case "":
		return "request to " + s.Endpoint
	case "call":
		return "call to " + s.Type + "/" + s.ID
	case "signal":
		return "signal " + s.Typename
	}
	return s.Step
}

// toCallee returns a message from a call to its callee.
func (s *step) toCallee(typename string, value []byte) sent {
	return sent{from: &s.own, to: weir.Address{Type: s.Type, ID: s.ID}, row: messageRow{ID: s.ID, Typename: typename, Value: value}}
}

type outcome guest.Response

func (o outcome) encode() []byte {
	head, err := json.Marshal(o)
	if err != nil {
		panic(err)
	}
	return slices.Concat(head, []byte{'\n'}, o.Body)
}

// stepsOf returns the pending steps of an address, which can be nil.
func (a *App) stepsOf(w *workflowAddress) []*step {
	if w == nil || w.running == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(w.running.steps), func(s *step) bool { return a.steps[s.own.ID] == nil })
}

func (a *App) startStep(w *workflowAddress, s *step) {
	a.number++
	s.owner, s.own, s.due = w, weir.Address{Type: stepType, ID: stepPrefix + strconv.Itoa(a.number)}, s.Until
	if a.steps[s.own.ID] = s; s.Step == "call" {
		a.waiting = append(a.waiting, s.toCallee(s.Typename, s.Body))
	}
	if s.Ms != nil {
		s.due = new(a.clock + max(*s.Ms, 0)*1000)
	}
	if s.Invalid != "" {
		rejected := w.running.steps[s.Index]
		s.due = rejected.due
		w.h.fail(w.h.newHandler(rejected.signal).batch, 0, "invalid signal: "+s.Invalid, false)
	}
	if s.due != nil {
		a.delayed = append(a.delayed, later{sent: sent{from: &s.own, to: s.own}, due: max(*s.due, a.clock), number: a.number})
	}
}

func (a *App) endStep(s *step) {
	delete(a.steps, s.own.ID)
	a.delayed = slices.DeleteFunc(a.delayed, func(l later) bool { return l.to == s.own })
}

// complete appends the outcome of a pending step to its handler's completions.
func (a *App) complete(s *step, result outcome) {
	a.endStep(s)
	if result.Index, result.Time = s.index, a.clock; result.Code != "" {
		result.Error = s.String() + ": " + result.Error
	}
	s.completion = result.encode()
	s.owner.running.completions = append(s.owner.running.completions, s.completion)
}

// offer completes a step with the oldest awaited signal, or else answers the requests. It reports whether any step has
// completed.
func (a *App) offer(w *workflowAddress) (completed bool) {
	pending := a.stepsOf(w)
	for i, m := range w.signals {
		if at := slices.IndexFunc(pending, func(s *step) bool { return s.Step == "signal" && s.Typename == m.row.Typename }); at >= 0 {
			w.signals, pending[at].signal = slices.Delete(w.signals, i, i+1), m
			a.complete(pending[at], outcome{Typename: m.row.Typename, Body: m.row.Value})
			return true
		}
	}
	for _, s := range pending {
		if s.Endpoint != "" && !a.held[s.Endpoint] {
			a.complete(s, w.h.respond(s.request))
			completed = true
		}
	}
	return completed
}

// deliverToStep completes a step with a reply. A message without a sender is a rejection, and one from the step itself
// marks the end of its time.
func (a *App) deliverToStep(m sent) {
	a.t.Helper()
	s := a.steps[m.to.ID]
	switch {
	case s == nil:
		return // a second reply, or one after a timeout
	case m.from == nil:
		a.complete(s, outcome{Code: "failed", Error: string(m.row.Value)})
	case *m.from != m.to:
		a.complete(s, outcome{Typename: m.row.Typename, Body: m.row.Value})
	case s.Step == "sleep":
		a.complete(s, outcome{})
	default:
		a.complete(s, outcome{Code: "timeout", Error: "timed out"})
	}
	a.resume(s.owner)
}

// failCalls tells the workflows whose calls a function has rejected.
func (a *App) failCalls(h *Harness) {
	for _, f := range h.failures[h.reported:] {
		columns := h.fn.Inputs[0].cols
		if id, _ := f.Row[indexOf(columns, "caller_id")].(string); a.steps[id] != nil {
			a.waiting = append(a.waiting, sent{to: weir.Address{Type: stepType, ID: id}, row: messageRow{Value: []byte(f.Text)}})
		}
	}
	h.reported = len(h.failures)
}
