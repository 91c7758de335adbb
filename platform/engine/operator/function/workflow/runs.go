package workflow

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/cron"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/functions"
)

// DefaultRetention is how long the outcome of a run and an idempotency key are kept.
const DefaultRetention = 24 * time.Hour

// The records of a run in stateInbox. See ADR 170.
const (
	runRecord       = "R" // a functions.Run
	scheduledRecord = "A" // the message of its next start
	resultRecord    = "V"
	historyRecord   = "H" // the timeline of its last handler, once that has ended
)

// runTokenPrefix distinguishes the caller of a run from the calls of steps, whose tokens are hexadecimal.
const runTokenPrefix = "r"

func (w *Engine) retention() int64 {
	return cmp.Or(w.options.Retention, DefaultRetention).Microseconds()
}

// callerOf returns the caller that the latest handler of a run sees. Its reply is the result.
func callerOf(name functions.Address, r *functions.Run) functions.Address {
	token := runTokenPrefix + strconv.FormatInt(r.Created, 36) + "-" + strconv.Itoa(r.Starts)
	return functions.WorkflowCall{Chain: []string{token}, Caller: name}.Address()
}

func isRunChain(chain []string) bool {
	return len(chain) == 1 && strings.HasPrefix(chain[0], runTokenPrefix)
}

// loadRun returns the address's run, or nil.
func (a address) loadRun() (*functions.Run, error) {
	stored := a.getRecord(stateInbox, runRecord)
	if stored == nil {
		return nil, nil
	}
	r := &functions.Run{}
	return r, a.corrupt(decodeCompact(stored, r))
}

func (a address) storeRun(r *functions.Run) error {
	return a.putRecord(stateInbox, runRecord, encodeCompact(r))
}

// deleteRun also rejects the signals that came too late for the run, unless another handler can still await them.
func (a address) deleteRun(r *functions.Run) error {
	a.moveTimer(timerRun, &r.Due, 0)
	for _, name := range []string{runRecord, resultRecord, historyRecord} {
		a.deleteRecord(stateInbox, name)
	}
	if h, err := a.loadHandler(); err != nil || h != nil {
		return err
	}
	return a.rejectBufferedSignals("the workflow has ended without receiving the signal")
}

// command starts a run or delivers a signal, unless it repeats an earlier command. h can be nil.
func (a address) command(h *handler, envelope *message) error {
	c, value, err := functions.DecodeWithValue[functions.RunCommand](envelope.value)
	if err != nil || functions.Internal(c.Typename) {
		return a.reject(envelope, "invalid command to a workflow", true)
	}
	m := &message{Typename: c.Typename, Null: c.Null, Time: envelope.Time, value: value}
	if c.Signal {
		if isNew, err := a.retainKey(c.Key); err != nil || !isNew {
			return err
		}
		return a.receiveSignal(h, m)
	}
	if c.Schedule {
		return a.setSchedule(c, m)
	}
	r, err := a.loadRun()
	switch free := r == nil || c.Reuse && r.Ended() && c.Key != r.Key && !a.hasKey(c.Key); {
	case err != nil || !free:
	case h != nil: // a message has started it, and a second handler would repeat its effects
		r = &functions.Run{State: functions.WorkflowRunning, Typename: h.status.Typename, Created: h.status.Started}
	default:
		r, err = a.createRun(r, c, m)
	}
	if err != nil || envelope.Caller.Type == "" {
		return err
	}
	return a.reportRun(envelope.Caller, r)
}

// createRun replaces the earlier run, which can be nil.
func (a address) createRun(earlier *functions.Run, c *functions.RunCommand, m *message) (*functions.Run, error) {
	now := a.w.ctx.Clock()
	r := &functions.Run{State: functions.WorkflowScheduled, Key: c.Key, Typename: c.Typename, Created: now, Cron: c.Cron, TimeZone: c.TimeZone}
	if earlier != nil {
		if err := a.deleteRun(earlier); err != nil {
			return nil, err
		}
		r.Created = max(now, earlier.Created+1)
		if _, err := a.retainKey(earlier.Key); err != nil {
			return nil, err
		}
	}
	if c.Cron == "" && c.At <= now {
		return r, a.startRun(r, m)
	}
	due := c.At
	if c.Cron != "" {
		if due = nextStart(r, max(now, c.At-1)); due == 0 {
			r.Error = "the cron schedule has no future time"
			return r, a.endRun(r, functions.WorkflowFailed)
		}
	}
	a.moveTimer(timerRun, &r.Due, due)
	return r, cmp.Or(a.putRecord(stateInbox, scheduledRecord, m.encode()), a.storeRun(r))
}

// nextStart returns the next time of a run's cron schedule, or 0.
func nextStart(r *functions.Run, after int64) int64 {
	if schedule, err := cron.Parse(r.Cron, r.TimeZone); err == nil {
		if next, ok := schedule.Next(time.UnixMicro(after)); ok {
			return next.UnixMicro()
		}
	}
	return 0
}

// fireRun deletes an expired run, or starts a scheduled run. A schedule skips a start while the previous handler
// has not ended, and makes up for all missed starts with one.
func (a address) fireRun() error {
	r, err := a.loadRun()
	if err != nil || r == nil {
		return err
	}
	if r.Ended() {
		return a.deleteRun(r)
	}
	m, err := a.decodeStoredMessage(a.getRecord(stateInbox, scheduledRecord))
	if err != nil {
		return err
	}
	m.Time = r.Due
	if a.moveTimer(timerRun, &r.Due, nextStart(r, max(r.Due, a.w.ctx.Clock()))); r.State == functions.WorkflowRunning {
		return a.storeRun(r)
	}
	a.deleteRecord(stateInbox, resultRecord)
	return a.startRun(r, m)
}

func (a address) startRun(r *functions.Run, m *message) error {
	r.State, r.Starts, r.Finished, r.Error, r.ResultTypename, r.Replied = functions.WorkflowRunning, r.Starts+1, 0, "", "", false
	m.Caller = callerOf(a.name(), r)
	h, err := a.loadHandler()
	switch err = cmp.Or(err, a.storeRun(r)); {
	case err != nil:
		return err
	case h == nil:
		return a.resume(a.newHandler(m))
	}
	if err := a.wait(h, m); err != nil || a.getRecord(stateInbox, m.callRecord()) != nil {
		return err
	}
	r.Error = "the mailbox of the address is full"
	return a.endRun(r, functions.WorkflowFailed)
}

// storeResult keeps the first reply to the caller of the current run.
func (a address) storeResult(caller string, reply *functions.Reply) error {
	r, err := a.loadRun()
	if err != nil || r == nil || r.Replied || callerOf(a.name(), r).ID != caller {
		return err
	}
	if r.Replied = true; len(reply.Value) > functions.MaxResultBytes || len(reply.Typename) > functions.MaxTypenameBytes {
		r.Error = fmt.Sprintf("the result is %d bytes long, but the limit is %d", len(reply.Value), functions.MaxResultBytes)
		return a.storeRun(r)
	}
	r.ResultTypename = reply.Typename
	return cmp.Or(a.putRecord(stateInbox, resultRecord, reply.Value), a.storeRun(r))
}

// finishRun records the end of a handler, if a run has started it.
func (a address) finishRun(h *handler, state, failure string) error {
	if !isRunChain(h.message.chain()) {
		return nil
	}
	r, err := a.loadRun()
	if err != nil || r == nil || r.Ended() || callerOf(a.name(), r) != h.message.Caller {
		return err
	}
	if r.Error = cmp.Or(deadletter.Cut(failure), r.Error); r.Error != "" && state == functions.WorkflowCompleted {
		state = functions.WorkflowFailed
	}
	history, err := historyOf(h, func(name string) []byte { return a.getRecord(stateJournal, name) }, MaxRetainedSteps)
	if err != nil {
		return a.corrupt(err)
	}
	return cmp.Or(a.putRecord(stateInbox, historyRecord, encodeCompact(history)), a.endRun(r, state))
}

// endRun gives a run a final state, unless it has another start.
func (a address) endRun(r *functions.Run, state string) error {
	if r.State, r.Finished = functions.WorkflowScheduled, a.w.ctx.Clock(); r.Due != 0 {
		return a.storeRun(r)
	}
	r.State = state
	a.deleteRecord(stateInbox, scheduledRecord)
	a.moveTimer(timerRun, &r.Due, r.Finished+a.w.retention())
	waiters := functions.Address{Type: functions.CallType, ID: functions.RunEnd(a.w.ctx.PipelineUID, a.name()).String()}
	return cmp.Or(a.storeRun(r), a.reportRun(waiters, r))
}

func (a address) reportRun(to functions.Address, r *functions.Run) error {
	var result []byte
	if r.State == functions.WorkflowCompleted {
		result = a.getRecord(stateInbox, resultRecord)
	}
	return a.w.guest.Send(a.name(), to, functions.RunTypename, functions.EncodeWithValue(r, result), a.w.ctx.Clock())
}

// stopRun removes the future starts of a run, and ends the run unless its handler has started. h can be nil.
func (a address) stopRun(h *handler, state string) error {
	r, err := a.loadRun()
	if err != nil || r == nil || r.Ended() {
		return err
	}
	if a.moveTimer(timerRun, &r.Due, 0); h != nil {
		if err := a.loadHeader(h); err != nil || h.message.Caller == callerOf(a.name(), r) {
			return cmp.Or(err, a.storeRun(r))
		}
	}
	return cmp.Or(a.withdraw(&message{Caller: callerOf(a.name(), r)}), a.endRun(r, state))
}
