package udf

import (
	"context"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/record/element"
)

// A function with endpoints awaits by replay. Each call has one cause. If the handler issues a request that has no
// response in the cause's journal, the operator discards all effects of the call, sends the request, and later calls the
// handler again from its start. Until the handler completes, the later rows and timers of its key wait in a queue.
//
//	row or timer -> queue of its key -> handler -> completed: apply the effects
//	                                      ^   \--> suspended: send the requests
//	                                      \------- all responses are in the journal
//
// Queues and journals live in memory, and each barrier writes the changed ones to keyed state.

// Timeouts for the suspended handlers of a task during a planned restart.
const (
	// DrainTimeout is how long the last checkpoint before a planned restart waits for suspended handlers.
	DrainTimeout = 10 * time.Second
	// restartGrace is how much longer no handler starts after that checkpoint, in case the restart is canceled.
	restartGrace = 20 * time.Second
)

// awaiter is the part of an operator whose function has endpoints.
type awaiter struct {
	o        *Operator
	function *manifest.Function
	versions codeVersions
	clients  endpointClients
	calls    *async.Calls[completion]
	arrived  chan struct{} // signaled along with Context.Wake

	queues   map[string]*keyQueue // by canonical key
	ready    []*keyQueue          // queues whose next cause has not started
	answered []*keyQueue          // queues whose suspended handler has all of its responses
	changed  map[string]*keyQueue // since the last barrier
	layouts  []*layout            // of the inputs, followed by those of restored rows
	holds    watermarkHolds
	input    element.Watermark // merged
	output   element.Watermark
	running  *keyQueue // whose handler is being called
	order    *rowOrder // set if the function has no key

	backlog    async.Backlog
	restored   bool  // the task started with waiting causes
	suspended  int   // at most clients.backlog
	startAfter int64 // the processing time before which no handler starts, because the attempt is about to end
}

// completion is the outcome of one request.
type completion struct {
	queue    *keyQueue
	step     *journalStep
	response endpoint.Response
	err      error
}

func (o *Operator) openAwaiter(f *manifest.Function) error {
	start := element.Watermark{Time: element.MinTime}
	a := &awaiter{
		o: o, function: f, arrived: make(chan struct{}, 1),
		queues: map[string]*keyQueue{}, changed: map[string]*keyQueue{}, input: start, output: start,
		backlog: async.Backlog{Checkpoints: o.ctx.Checkpoints, Wake: o.ctx.Wake},
	}
	a.calls = async.New[completion](0, a.responded) // the number of suspended handlers bounds the calls
	o.awaiter = a
	a.versions.open(o, f)
	if a.order, _ = o.ctx.Output.(*rowOrder); a.order != nil {
		a.order.a = a
	}
	if err := a.clients.open(o.ctx, o, f.Endpoints); err != nil {
		return err
	}
	for i := range o.inputs {
		a.layouts = append(a.layouts, &layout{Input: f.Inputs[i].Name, Columns: o.ctx.Inputs[i].String(), schema: o.ctx.Inputs[i], bound: &o.inputs[i]})
	}
	return a.restore()
}

// While at least busyRequests are outstanding, the task collects responses for responseDelay before it runs their handlers.
// Consecutive calls are much faster than scattered ones, because the guest's code stays in the CPU's caches.
const (
	busyRequests  = 128
	responseDelay = 5 * time.Millisecond
)

// responded is called by the first request that completes after the task has taken the earlier responses.
func (a *awaiter) responded() {
	if a.o.ctx.Meter.RequestsInFlight.Load() < busyRequests {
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
	a.o.ctx.Wake()
}

func (a *awaiter) close() error {
	a.calls.Close()
	a.clients.close()
	a.backlog.Close()
	if a.order != nil {
		a.order.close()
	}
	return a.versions.close()
}

// Woken implements operator.Async. It resumes the handlers whose responses have arrived.
func (o *Operator) Woken() error {
	switch {
	case o.awaiter != nil:
		return o.awaiter.resume()
	case o.workflows != nil:
		return o.workflows.requests.advance()
	}
	return nil
}

// backlog returns the backlog of work that waits for endpoints, or nil if the function does not await.
func (o *Operator) backlog() *async.Backlog {
	switch {
	case o.awaiter != nil:
		return &o.awaiter.backlog
	case o.workflows != nil:
		return &o.workflows.requests.backlog
	}
	return nil
}

// Status implements operator.Async.
func (o *Operator) Status() (s operator.Status) {
	if b := o.backlog(); b != nil {
		s = b.Status()
	}
	if o.copies != nil && !o.copies.whole {
		s.BlockedInputs = len(o.inputs)
	}
	return s
}

func (a *awaiter) resume() error {
	for _, c := range a.calls.Take() {
		if c.err != nil {
			return c.err
		}
		q := c.queue
		c.step.Response = encodeResponse(c.response)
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
	case a.restored && a.o.Status().BlockedInputs > 0: // the broadcast state has not been restored yet
	case len(a.answered) > 0:
		return &a.answered
	case len(a.ready) > 0 && a.hasRoom() && a.o.ctx.Clock() >= a.startAfter:
		return &a.ready
	}
	return nil
}

// maxStartedBytes is the size of the backlog from which no further handler starts. Journals and held output add to it.
const maxStartedBytes = 2 * async.MaxBacklogBytes

// hasRoom reports whether another handler can start.
func (a *awaiter) hasRoom() bool {
	_, bytes := a.backlog.Size()
	return a.suspended == 0 || a.suspended < a.clients.backlog && bytes < maxStartedBytes
}

// advance runs some of the handlers that can run, and then updates the backpressure and the output watermark.
func (a *awaiter) advance() error {
	for calls := 0; ; calls++ {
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
	a.o.meter()
	a.o.ctx.Meter.MessagesWaiting.Store(int64(a.o.Status().Pending))
	a.o.ctx.Meter.RequestsInFlight.Store(int64(a.calls.Flying()))
	a.backlog.Throttle()
	w := a.input
	if hold, ok := a.holds.lowest(); ok {
		w = element.Watermark{Time: min(hold, w.Time)}
	}
	if w.Time = max(w.Time, a.output.Time); w == a.output {
		return nil
	}
	a.output, a.o.passed = w, w.Time
	return a.o.ctx.Output.Watermark(w)
}

// drain lets suspended handlers complete before the next attempt, whose revision may be unable to run their code.
func (a *awaiter) drain() error {
	a.startAfter = a.o.ctx.Clock() + (DrainTimeout + restartGrace).Microseconds()
	timeout := time.NewTimer(DrainTimeout)
	defer timeout.Stop()
	for a.suspended > 0 {
		select {
		case <-a.arrived:
		case <-timeout.C:
			return nil
		case <-a.o.ctx.Ending:
			return context.Canceled
		}
		if err := a.resume(); err != nil {
			return err
		}
	}
	return nil
}
