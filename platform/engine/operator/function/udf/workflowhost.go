package udf

import (
	"errors"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
)

// workflowHost is the mode of a workflow. It connects a workflow.Engine to the task and to the guest.
type workflowHost struct {
	driver
	engine    *workflow.Engine
	versions  codeVersions
	endpoints *async.Endpoints
	canceled  bool // the running handler was canceled
}

var _ workflow.Guest = (*workflowHost)(nil)

func (w *workflowHost) open(s setup) (err error) {
	if err := w.versions.open(s, w.tolerateCancellation); err != nil {
		return err
	}
	if err := w.start(w.versions.current.runner); err != nil {
		return err
	}
	if w.endpoints, err = s.openEndpoints(s.ctx.Parallelism); err != nil {
		return err
	}
	w.engine = workflow.New(s.ctx, s.function, w, w.endpoints, s.config.Endpoints)
	return w.engine.Restore()
}

// tolerateCancellation keeps the failure of a canceled handler from failing a job that has no dead letters.
func (w *workflowHost) tolerateCancellation(r *runner) {
	discard := r.hooks.discard
	r.hooks.discard = func(b *batch.Batch, row int, reason string) error {
		if r.config.DeadLetters || !w.canceled {
			return discard(b, row, reason)
		}
		r.ctx.Log.Warn("a workflow stopped because it was canceled", "address", r.addressOf(b, row), "reason", reason)
		return nil
	}
}

func (w *workflowHost) Process(in int, b *batch.Batch) error {
	w.canceled = false
	b, err := w.versions.current.encodeKeys(in, b)
	if err != nil {
		return err
	}
	defer b.Release()
	return w.engine.Process(b)
}

func (w *workflowHost) Barrier(b element.Barrier) (operator.Snapshot, error) {
	w.engine.Barrier(b.ID)
	return w.driver.Barrier(b)
}

func (w *workflowHost) Close() error {
	if w.engine != nil {
		w.engine.Close()
	}
	w.endpoints.Close()
	return errors.Join(w.driver.Close(), w.versions.closeEarlier())
}

func (w *workflowHost) Timers(clockMicros int64) error    { return w.engine.Timers(clockMicros) }
func (w *workflowHost) NextTimer(now, stored int64) int64 { return w.engine.NextTimer(now, stored) }
func (w *workflowHost) Woken() error                      { return w.engine.Woken() }
func (w *workflowHost) Status() operator.Status           { return w.engine.Status() }
func (w *workflowHost) Committed(c operator.Commit)       { w.engine.Committed(c) }

// The remaining methods implement workflow.Guest.

func (w *workflowHost) NewHandler() (*replay.Journal, replay.CodeVersion) {
	return w.versions.current.newJournal(), w.versions.version
}

// Run replays a handler on the code that started it.
func (w *workflowHost) Run(call workflow.Invocation) ([]replay.IssuedStep, error) {
	code, obstacle, err := w.versions.of(call.Journal.Module, call.Code)
	if err != nil {
		return nil, err
	}
	if obstacle != "" {
		return nil, w.Reject(call.Message, "the suspended handler cannot continue: "+obstacle, call.Canceled)
	}
	w.canceled = call.Canceled
	code.use(call.Journal, call.ReadOnly)
	if err := code.handleRow(&code.inputs[0], call.Message, call.Slot); err != nil || !code.handler.Suspended() {
		return nil, err
	}
	return code.handler.Pending(), nil
}

func (w *workflowHost) Reject(message *batch.Batch, reason string, canceled bool) error {
	w.canceled = canceled
	return w.versions.current.refuseRow(message, 0, &refusal{reason: reason})
}

func (w *workflowHost) AnswerWithError(message *batch.Batch, reason string) error {
	return w.versions.current.answerRefusal(reason, message, 0)
}

func (w *workflowHost) Send(from, to functions.Address, typename string, value []byte, time int64) error {
	return w.versions.current.send(from, to, typename, value, time)
}

func (w *workflowHost) PublishUsage() { w.publish() }
