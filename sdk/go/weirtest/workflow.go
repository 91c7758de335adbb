package weirtest

import (
	"maps"
	"slices"

	weir "github.com/weirstream/weir/sdk/go"
)

// cancelCallTypename is the type of the message with which a canceled call cancels a child workflow.
const cancelCallTypename = "io.weir/cancel-call"

// workflowAddress is an address of a workflow.
type workflowAddress struct {
	name    weir.Address
	h       *Harness
	running *handler // nil unless a handler is suspended
	mailbox []sent
	signals []sent
}

// Awaiting describes the pending steps of an address's suspended handler: "sleep", "signal TYPENAME", "call to ADDRESS"
// or "request to ENDPOINT". It returns nil if no handler is suspended.
func (a *App) Awaiting(of weir.Address) (steps []string) {
	for _, s := range a.stepsOf(a.workflows[of]) {
		steps = append(steps, s.String())
	}
	return steps
}

// HoldRequests leaves the requests to an endpoint unanswered, so that they can lose a race or be canceled.
func (a *App) HoldRequests(endpoint string) { a.held[endpoint] = true }

// ReleaseRequests answers the pending and all later requests to an endpoint.
func (a *App) ReleaseRequests(endpoint string) {
	a.t.Helper()
	delete(a.held, endpoint)
	for _, id := range slices.Sorted(maps.Keys(a.steps)) {
		if s := a.steps[id]; s != nil && a.offer(s.owner) {
			a.resume(s.owner)
		}
	}
	a.Settle()
}

// Cancel cancels the suspended handler of an address and its child workflows, like weir function workflow cancel. A handler
// is canceled at most once. Its pending calls and requests have the effect weir.EffectUnknown.
func (a *App) Cancel(of weir.Address) {
	a.t.Helper()
	a.Settle()
	a.cancel(a.workflows[of])
	a.Settle()
}

func (a *App) cancel(w *workflowAddress) {
	a.t.Helper()
	if w == nil || w.running == nil || w.running.canceled || w.running.returned {
		return
	}
	w.running.canceled = true
	for _, s := range a.stepsOf(w) {
		result := outcome{Code: "canceled", Error: "the workflow was canceled"}
		if s.Step == "call" || s.Endpoint != "" {
			result.Effect, result.Error = "unknown", result.Error+" (effect: unknown)"
		}
		if callee := a.functions[s.Type]; callee != nil && callee.fn.Workflow != nil {
			a.waiting = append(a.waiting, s.toCallee(cancelCallTypename, nil))
		}
		a.complete(s, result)
	}
	a.resume(w)
}

// deliverToWorkflow delivers one message as the host does.
func (a *App) deliverToWorkflow(h *Harness, m sent) {
	a.t.Helper()
	w := a.workflows[m.to]
	if w == nil {
		w = &workflowAddress{name: m.to, h: h}
		a.workflows[m.to] = w
	}
	switch declared := h.fn.Workflow; {
	case m.row.Typename == cancelCallTypename:
		isCall := func(other sent) bool { return other.row.CallerID == m.row.CallerID }
		if w.mailbox = slices.DeleteFunc(w.mailbox, isCall); w.running != nil && isCall(w.running.message) {
			a.cancel(w)
		}
	case slices.Contains(declared.ReadOnly, m.row.Typename):
		r := h.newHandler(m)
		if r.readOnly = true; w.running != nil {
			r.progress = w.running.progress
		}
		h.replay(r)
		a.collect(m.to.Type, h)
	case slices.Contains(declared.Signals, m.row.Typename):
		if w.signals = append(w.signals, m); a.offer(w) {
			a.resume(w)
		}
	case w.running == nil:
		w.running = h.newHandler(m)
		a.resume(w)
	case a.awaitedBy(w, m):
		reason := "call cycle: " + m.to.String() + " is suspended until the call that led to this one returns"
		a.deliverToStep(sent{to: *m.from, row: messageRow{Value: []byte(reason)}})
	default:
		w.mailbox = append(w.mailbox, m)
	}
}

// awaitedBy reports whether a message is a call that an address's own pending call has led to.
func (a *App) awaitedBy(w *workflowAddress, m sent) bool {
	for m.from != nil && m.from.Type == stepType && a.steps[m.from.ID] != nil {
		caller := a.steps[m.from.ID].owner
		if caller == w {
			return true
		}
		m = caller.running.message
	}
	return false
}

// resume replays the running handler, and then starts its successors, until one must wait.
func (a *App) resume(w *workflowAddress) {
	a.t.Helper()
	for w.running != nil {
		r := w.running
		suspended, failed := w.h.replay(r)
		a.collect(w.name.Type, w.h)
		for _, s := range r.steps {
			if s.owner == nil && !failed {
				a.startStep(w, s)
			}
			if failed || s.withdrawn || r.returned && s.Endpoint == "" {
				a.endStep(s)
			}
		}
		switch {
		case suspended:
			if !a.offer(w) {
				return
			}
		case r.successor != nil && !failed:
			m := r.message
			m.row.Typename, m.row.Value = r.successor.Typename, r.successor.Body
			w.running = w.h.newHandler(m)
			w.running.progress = r.progress
		case len(w.mailbox) > 0:
			w.running, w.mailbox = w.h.newHandler(w.mailbox[0]), w.mailbox[1:]
		default:
			w.running = nil
		}
	}
}
