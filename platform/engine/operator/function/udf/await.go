package udf

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// A function with endpoints awaits by replay. Each call has one cause. If the handler issues a request that has no
// response in the cause's journal, the operator discards all effects of the call, sends the request, and later calls the
// handler again from its start. Until the handler completes, the later rows and timers of its key wait in a queue.
//
//	row or timer -> queue of its key -> handler -> completed: apply the effects
//	                                      ^   \--> suspended: send the requests
//	                                      \------- all responses are in the journal
//
// Queues and journals live in memory, and each barrier writes the changed ones to keyed state. Requests with side effects
// wait at the gate until the ID of their cause cannot change.

// Timeouts for the suspended handlers of a task during a planned restart.
const (
	// DrainTimeout is how long the last checkpoint before a planned restart waits for suspended handlers.
	DrainTimeout = 10 * time.Second
	// restartGrace is how much longer no handler starts after that checkpoint, in case the restart is canceled.
	restartGrace = 20 * time.Second
)

// awaiter is the mode of a function with endpoints.
type awaiter struct {
	driver
	current   *replayer // of the function's current version
	function  *manifest.Function
	versions  codeVersions
	endpoints *async.Endpoints
	calls     *async.Calls[completion]
	gate      async.CommitGate[*keyQueue]
	arrived   chan struct{} // signaled along with Context.Wake

	queues   map[string]*keyQueue // by canonical key
	ready    []*keyQueue          // queues whose next cause has not started
	answered []*keyQueue          // queues whose suspended handler has all of its responses
	released []*keyQueue          // queues whose unsent requests have passed the gate
	changed  map[string]*keyQueue // since the last barrier
	layouts  []*layout            // of the inputs, followed by those of restored rows
	holds    watermarkHolds
	input    element.Watermark // merged
	output   element.Watermark
	running  *keyQueue // whose handler is being called
	order    *rowOrder // set if the function has no key

	slots      [1]state.Slot // a buffer
	backlog    async.Backlog
	restored   bool  // the task started with waiting causes
	suspended  int   // handlers that have sent their requests; at most endpoints.Backlog()
	startAfter int64 // the processing time before which no handler starts, because the attempt is about to end
}

// completion is the outcome of one request.
type completion struct {
	queue    *keyQueue
	step     *replay.Step
	response endpoint.Response
	err      error
}

func (a *awaiter) open(s setup) (err error) {
	f, ctx, start := s.function, s.ctx, element.Watermark{Time: element.MinTime}
	a.function, a.arrived, a.input, a.output = f, make(chan struct{}, 1), start, start
	a.queues, a.changed = map[string]*keyQueue{}, map[string]*keyQueue{}
	a.backlog = async.Backlog{Checkpoints: ctx.Checkpoints, Wake: ctx.Wake}
	a.gate.Open(ctx, slices.ContainsFunc(f.Endpoints, func(name string) bool { return !s.config.Endpoints[name].SendUncommitted }))
	if !f.Keyed() {
		ordered := *ctx
		a.order = &rowOrder{Output: ctx.Output, a: a}
		ordered.Output, s.ctx = a.order, &ordered
	}
	if err := a.versions.open(s, func(r *runner) { r.hooks.timers = a }); err != nil {
		return err
	}
	a.current = a.versions.current
	if err := a.start(a.current.runner); err != nil {
		return err
	}
	if a.endpoints, err = s.openEndpoints(ctx.Parallelism); err != nil {
		return err
	}
	a.calls = async.New[completion](0, a.responded) // the number of suspended handlers bounds the calls
	for i := range a.current.inputs {
		a.layouts = append(a.layouts, &layout{Input: f.Inputs[i].Name, Columns: ctx.Inputs[i].String(), schema: ctx.Inputs[i], bound: &a.current.inputs[i]})
	}
	return a.restore()
}

// Process queues the rows of a batch.
func (a *awaiter) Process(in int, b *batch.Batch) error {
	b, err := a.current.encodeKeys(in, b)
	if err != nil {
		return err
	}
	defer b.Release()
	return a.addRows(in, b)
}

// Watermark queues the event-time timers that are due.
func (a *awaiter) Watermark(in int, w element.Watermark) error {
	merged, changed := a.merger.Update(in, w)
	if !changed {
		return nil
	}
	hold := a.input.Time
	a.input = merged
	return a.addTimers(state.EventTime, merged.Time, hold)
}

// Timers queues the processing-time timers that are due.
func (a *awaiter) Timers(clockMicros int64) error {
	return a.addTimers(state.ProcessingTime, clockMicros, a.input.Time)
}

func (a *awaiter) Barrier(b element.Barrier) (operator.Snapshot, error) {
	if err := a.storeQueues(b); err != nil {
		return operator.Snapshot{}, err
	}
	a.gate.Barrier(b.ID)
	return a.driver.Barrier(b)
}

func (a *awaiter) Committed(c operator.Commit) { a.gate.Committed(c) }

func (a *awaiter) Status() operator.Status { return a.backlog.Status() }

// While at least busyRequests are outstanding, the task collects responses for responseDelay before it runs their handlers.
// Consecutive calls are much faster than scattered ones, because the guest's code stays in the CPU's caches.
const (
	busyRequests  = 128
	responseDelay = 5 * time.Millisecond
)

// responded is called by the first request that completes after the task has taken the earlier responses.
func (a *awaiter) responded() {
	if a.ctx.Meter.RequestsInFlight.Load() < busyRequests {
		a.wake()
	} else {
		time.AfterFunc(responseDelay, a.wake)
	}
}

func (a *awaiter) wake() {
	select {
	case a.arrived <- struct{}{}:
	default:
	}
	a.ctx.Wake()
}

func (a *awaiter) Close() error {
	if a.calls != nil {
		a.calls.Close()
	}
	a.endpoints.Close()
	a.gate.Close()
	a.backlog.Close()
	if a.order != nil {
		a.order.close()
	}
	return errors.Join(a.driver.Close(), a.versions.closeEarlier())
}

// Woken resumes the handlers whose responses have arrived.
func (a *awaiter) Woken() error {
	for _, c := range a.calls.Take() {
		if c.err != nil {
			return c.err
		}
		q := c.queue
		c.step.Response = replay.EncodeResponse(c.response)
		a.resize(q, q.Running, len(c.step.Response))
		if q.outstanding--; q.outstanding == 0 {
			a.answered = append(a.answered, q)
		}
	}
	return a.advance()
}

// callsPerTurn bounds the handlers that run before the task can attend to barriers and input again.
const callsPerTurn = 32

// runnable returns the list whose first queue runs next, or nil.
func (a *awaiter) runnable() *[]*keyQueue {
	switch {
	case a.restored && a.current.blocked(): // the broadcast state has not been restored yet
	case len(a.answered) > 0:
		return &a.answered
	case len(a.ready) > 0 && a.hasRoom() && a.ctx.Clock() >= a.startAfter:
		return &a.ready
	}
	return nil
}

// maxStartedBytes is the size of the backlog from which no further handler starts. Journals and held output add to it.
const maxStartedBytes = 2 * async.MaxBacklogBytes

// hasRoom reports whether another handler can start.
func (a *awaiter) hasRoom() bool {
	_, bytes := a.backlog.Size()
	return a.suspended+a.gate.Len()+len(a.released) == 0 || a.suspended < a.endpoints.Backlog() && bytes < maxStartedBytes
}

// advance runs some of the handlers that can run, and then updates the backpressure and the output watermark.
func (a *awaiter) advance() error {
	for calls := 0; ; calls++ {
		a.sendReleased()
		list := a.runnable()
		if list == nil {
			break
		}
		if calls == callsPerTurn {
			a.wake()
			break
		}
		if list == &a.answered {
			a.suspended--
		}
		q := (*list)[0]
		(*list)[0], *list = nil, (*list)[1:]
		if err := a.handle(q); err != nil {
			return err
		}
	}
	a.publish()
	a.ctx.Meter.MessagesWaiting.Store(int64(a.Status().Pending))
	a.ctx.Meter.RequestsInFlight.Store(int64(a.calls.Flying()))
	if a.backlog.Throttle(); a.backlog.Full() {
		a.gate.Expedite()
	}
	w := a.input
	if hold, ok := a.holds.lowest(); ok {
		w = element.Watermark{Time: min(hold, w.Time)}
	}
	if w.Time = max(w.Time, a.output.Time); w == a.output {
		return nil
	}
	a.output = w
	a.current.pass(w.Time)
	return a.ctx.Output.Watermark(w)
}

// drain lets suspended handlers complete before the next attempt, whose revision may be unable to run their code.
func (a *awaiter) drain() error {
	a.startAfter = a.ctx.Clock() + (DrainTimeout + restartGrace).Microseconds()
	timeout := time.NewTimer(DrainTimeout)
	defer timeout.Stop()
	for a.suspended > 0 {
		select {
		case <-a.arrived:
		case <-timeout.C:
			return nil
		case <-a.ctx.Ending():
			return context.Canceled
		}
		if err := a.Woken(); err != nil {
			return err
		}
	}
	return nil
}
