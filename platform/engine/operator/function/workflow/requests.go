package workflow

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
)

// MaxPendingRequests is the number of requests per task at which the sources pause. Their contents are in keyed state, and
// each takes about 200 bytes of memory.
const MaxPendingRequests = 500_000

// requests sends the requests of workflows to endpoints. A request that can have a side effect is sent only after
// a checkpoint has stored it, so a repetition after a failure is identical and has the same idempotency key.
type requests struct {
	w       *Engine
	calls   *async.Calls[requestResult]
	backlog async.Backlog

	pending     map[string]*pendingRequest // by key. The lists can also contain requests that were dropped
	uncommitted []*pendingRequest          // in the order of their barriers
	queues      []*endpointQueue
	lastBarrier uint64
	committed   atomic.Uint64
}

// endpointQueue keeps an unavailable endpoint from delaying the requests to others.
type endpointQueue struct {
	name   string
	client *endpoint.Client // nil if the current revision lacks the endpoint
	ready  []*pendingRequest
	flying int
}

// pendingRequest refers to a pending step.
type pendingRequest struct {
	id, key string // of the address, and the idempotency key
	step    int
	after   uint64 // the last barrier before it was issued
	queue   *endpointQueue
	repeats bool           // it may have been sent before a restart or a retry
	stop    *endpoint.Stop // set once the client has it
}

type requestResult struct {
	*pendingRequest
	response endpoint.Response
	err      error
}

// restore finds the pending requests of the checkpoint by their marker.
func (r *requests) restore() error {
	backend := r.w.ctx.State
	for _, d := range async.TakeMarkers(backend) {
		a := r.w.addressAt(d.Slot)
		h, err := a.loadHandler()
		if err != nil {
			return err
		}
		if h == nil {
			continue // an earlier revision dropped the state
		}
		backend.SetTimer(d.Slot, replay.PendingMarker)
		for number, s := range h.Journal.Steps {
			if !s.Pending || s.Kind != replay.StepEndpoint {
				continue
			}
			request, err := a.loadRequest(number)
			if err != nil {
				return err
			}
			p := r.admit(a, h.Journal, number, request.Endpoint)
			p.repeats, p.queue.ready = true, append(p.queue.ready, p)
		}
	}
	if len(r.pending) > 0 {
		r.w.ctx.Wake()
	}
	return nil
}

func (a address) loadRequest(number int) (*replay.Request, error) {
	request, err := replay.DecodeRequest(a.getRecord(stateJournal, requestRecord(number)))
	return request, a.corrupt(err)
}

func (r *requests) admit(a address, j *replay.Journal, number int, name string) *pendingRequest {
	i := slices.IndexFunc(r.queues, func(q *endpointQueue) bool { return q.name == name })
	if i < 0 {
		i, r.queues = len(r.queues), append(r.queues, &endpointQueue{name: name, client: r.w.endpoints.Client(name)})
	}
	p := &pendingRequest{id: strings.Clone(a.id), key: j.StepKey(number), step: number, after: r.lastBarrier, queue: r.queues[i], repeats: j.Steps[number].Failed}
	r.pending[p.key] = p
	r.backlog.Add(1, 0)
	return p
}

// drop forgets a request, of which no further attempt starts.
func (r *requests) drop(key string) {
	if p := r.pending[key]; p != nil {
		p.stop.Stop()
		delete(r.pending, key)
		r.backlog.Add(-1, 0)
	}
}

func (a address) startRequest(j *replay.Journal, number int, request *replay.Request) error {
	r, ctx := &a.w.requests, a.w.ctx
	p := r.admit(a, j, number, request.Endpoint)
	safe := request.Method == http.MethodGet || request.Method == http.MethodHead
	if safe || a.w.options.Endpoints[request.Endpoint].SendUncommitted || !a.w.durable() {
		p.queue.ready = append(p.queue.ready, p)
	} else {
		r.uncommitted = append(r.uncommitted, p)
		ctx.Checkpoints.Request(operator.CheckpointRequest{After: r.lastBarrier, Urgent: len(r.uncommitted) >= async.MaxBacklogRows})
	}
	return a.putRecord(stateJournal, requestRecord(number), replay.EncodeMessage(request, request.Body))
}

// advance delivers the responses that have arrived, sends the requests that can be sent, and updates the backpressure.
func (r *requests) advance() error {
	for _, result := range r.calls.Take() {
		result.queue.flying--
		if err := r.deliver(result); err != nil {
			return err
		}
	}
	for committed := r.committed.Load(); len(r.uncommitted) > 0 && r.uncommitted[0].after < committed; r.uncommitted = r.uncommitted[1:] {
		p := r.uncommitted[0]
		p.queue.ready = append(p.queue.ready, p)
	}
	for p := r.next(); p != nil; p = r.next() {
		if err := r.send(p); err != nil {
			return err
		}
	}
	r.backlog.Throttle()
	r.w.guest.PublishUsage()
	r.w.ctx.Meter.RequestsInFlight.Store(int64(r.calls.Flying()))
	return nil
}

// next removes and returns a request whose endpoint has room for it, or nil.
func (r *requests) next() (p *pendingRequest) {
	for _, q := range r.queues {
		if len(q.ready) > 0 && (q.flying == 0 || q.flying < q.client.Backlog()) {
			p, q.ready = q.ready[0], q.ready[1:]
			return p
		}
	}
	return nil
}

// lookup returns the handler of a request, or nil if the request was dropped.
func (r *requests) lookup(p *pendingRequest) (a address, h *handler, err error) {
	if r.pending[p.key] == p {
		a = r.w.addressOf(p.id)
		h, err = a.loadHandler()
	}
	return a, h, err
}

func (r *requests) send(p *pendingRequest) error {
	a, h, err := r.lookup(p)
	if h == nil || err != nil {
		return err
	}
	request, err := a.loadRequest(p.step)
	switch {
	case err != nil:
		return err
	case h.Journal.Steps[p.step].Canceling:
		return r.deliver(requestResult{pendingRequest: p, err: endpoint.ErrStopped})
	case p.queue.client == nil:
		return r.deliver(requestResult{pendingRequest: p, response: endpoint.Response{Error: request.String() + ": the current revision no longer has this endpoint"}})
	}
	p.stop = endpoint.NewStop()
	p.queue.flying++
	r.calls.Start(func(ctx context.Context) requestResult {
		response, err := p.queue.client.DoUntil(ctx, p.stop, &request.Request, p.key)
		return requestResult{p, response, err}
	})
	return nil
}

func (r *requests) deliver(result requestResult) error {
	a, h, err := r.lookup(result.pendingRequest)
	switch {
	case h == nil || err != nil:
		return err
	case result.err != nil && !errors.Is(result.err, endpoint.ErrStopped):
		return result.err
	}
	o := outcome{Response: &result.response, Error: result.response.Error}
	if s := h.Journal.Steps[result.step]; s.Canceling {
		o = canceled(s, result.effect())
		o.Response = &result.response
	}
	if err := a.complete(h, result.step, o, result.response.Body); err != nil {
		return err
	}
	return a.resume(h)
}

// effect returns what is known about a request that was stopped.
func (r *requestResult) effect() string {
	switch {
	case r.err == nil && r.response.Error == "":
		return effectCompleted
	case r.repeats || r.stop.Attempted():
		return effectUnknown
	}
	return effectNotSent
}
