package workflow

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
)

// After this many calls or bytes of messages at one address, the task attends to barriers and other addresses.
const (
	callsPerTurn = 10_000
	bytesPerTurn = 32 << 20
)

// MaxResponseBytes limits the stored responses of a handler.
const MaxResponseBytes = 1 << 30

func (a address) newHandler(m *message) *handler {
	j, code, minor := a.w.guest.NewHandler()
	return &handler{
		Journal: j, Code: code, Recoverable: minor >= abi.RecoveryMinor, message: m,
		status: functions.WorkflowStatus{Typename: strings.Clone(m.Typename), Started: j.Clock, Module: j.Module},
	}
}

// resume runs a handler while it has something to react to, and then the handlers of the mailbox, until one must wait.
func (a address) resume(h *handler) error {
	for calls, size := 0, 0; h != nil; calls++ {
		if err := a.offer(h); err != nil {
			return err
		}
		if h.blocked() || !h.behind() || calls > callsPerTurn || size > bytesPerTurn || a.defers(h, calls) {
			return a.storeHandler(h)
		}
		next, err := a.run(h)
		if err != nil {
			return err
		}
		if next != h && next != nil {
			size += len(next.message.value)
		}
		h = next
	}
	return nil
}

// offer completes the steps of a waiting handler with its cancellation, or one of them with a buffered signal.
func (a address) offer(h *handler) error {
	if h.waiting() && h.Interrupt && !h.Returned {
		if err := a.interrupt(h); err != nil {
			return err
		}
	}
	if h.waiting() && h.pending.signals > 0 && !h.noSignals {
		return a.offerSignal(h)
	}
	return nil
}

// run calls a handler once, and returns the handler to continue with, or nil.
func (a address) run(h *handler) (*handler, error) {
	o, err := a.call(h, false)
	switch {
	case err != nil:
		return nil, err
	case o.Yielded:
		a.w.replays.pushFront(a.id)
		return h, nil
	case o.Diverged && h.narrowRetry():
		return h, nil
	case o.Failure != "":
		return h.protocol().fail(a, h, o.Failure)
	}
	if err := a.apply(h, &o); err != nil {
		return nil, err
	}
	switch {
	case o.Completed && o.Continue != nil && h.Interrupt && len(h.Journal.Steps) == 0: // no step would ever deliver it
		return a.discard(h, functions.WorkflowCanceled, functions.CanceledReason, true)
	case o.Completed && o.Continue != nil:
		return a.continueAsNew(h, o.Continue)
	case o.Completed:
		return a.finish(h, functions.WorkflowCompleted, "")
	case h.pending.total == 0 && !h.behind():
		return h.protocol().fail(a, h, "the handler is waiting, but none of its steps is pending")
	case h.Bytes > MaxResponseBytes:
		return h.protocol().fail(a, h, fmt.Sprintf("the handler's responses exceed the limit of %d MiB; continue as new before that", MaxResponseBytes>>20))
	}
	return h, nil
}

func (a address) call(h *handler, readOnly bool) (Outcome, error) {
	call := Invocation{Slot: a.slot, Journal: h.Journal, Code: &h.Code, Records: a, ReadOnly: readOnly, Long: h.long(), Yield: a.w.yield}
	if !a.w.guest.Resident(h.Journal) {
		if err := a.loadMessage(h); err != nil {
			return Outcome{}, err
		}
		call.Message = a.batchOf(h.message)
		defer call.Message.Release()
	}
	if isRunChain(h.message.chain()) {
		call.ResultCall = h.message.Caller.ID
	}
	defer func(started int64) { h.took = time.Duration(a.w.ctx.Clock()-started) * time.Microsecond }(a.w.ctx.Clock())
	return a.w.guest.Run(call)
}

// apply records a turn in the journal, and starts its steps.
func (a address) apply(h *handler, o *Outcome) error {
	j := h.Journal
	if j.ID == nil && (!o.Completed || len(o.Steps) > 0) {
		j.ID = []byte(rand.Text())
	}
	j.Delivered, h.Reacted, h.Rerun, h.Returned = j.Completed, max(h.Reacted, o.Reacted), false, o.Returned
	for _, digest := range o.Sent {
		h.touch(len(j.Sent) / digestsPerPage)
		j.Sent = append(j.Sent, digest)
	}
	for _, s := range o.Handled {
		h.update(s, func() { s.Handled = true })
	}
	for _, s := range o.Withdrawn {
		if s.Pending {
			h.update(s, func() { s.Pending = false })
		}
	}
	if o.Progress != nil && (!o.Completed || o.Continue != nil) {
		if err := a.putRecord(stateJournal, progressRecord, o.Progress); err != nil {
			return err
		}
	}
	if o.Result != nil {
		if err := a.storeResult(h.message.Caller.ID, o.Result); err != nil {
			return err
		}
	}
	return a.startSteps(h, o.Steps)
}

// continueAsNew replaces a handler, whose caller, progress and undelivered cancellation pass to its successor.
func (a address) continueAsNew(h *handler, r *replay.Request) (*handler, error) {
	progress := a.Progress()
	if err := a.deleteHandler(h); err != nil {
		return nil, err
	}
	next := a.newHandler(&message{Caller: h.message.Caller, Typename: r.Typename, Time: h.message.Time, value: r.Body})
	next.Canceled, next.Interrupt, next.Continued, next.status.Queued = h.Interrupt, h.Interrupt, true, h.status.Queued
	if progress == nil {
		return next, nil
	}
	return next, a.putRecord(stateJournal, progressRecord, progress)
}

// finish deletes a handler that has reached a final state, and returns that of the next message in the mailbox, or nil.
func (a address) finish(h *handler, state, failure string) (*handler, error) {
	if err := cmp.Or(a.finishRun(h, state, failure), a.deleteHandler(h)); err != nil {
		return nil, err
	}
	m, remaining, err := a.nextMessage()
	if err != nil || m == nil {
		return nil, cmp.Or(err, a.renewSignals())
	}
	next := a.newHandler(m)
	next.status.Queued = remaining
	return next, nil
}
