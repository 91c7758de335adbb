package workflow

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
)

// The contents of requests are in keyed state, and each takes about 200 bytes of memory while it is in a queue.
const (
	// MaxQueuedRequests is the length of an endpoint's queue in one task. Further requests are spilled: they exist only in
	// keyed state, with a timer at which they try to enter the queue.
	MaxQueuedRequests = 20_000
	// MaxPendingRequests is the number of requests per task at which the sources pause. Only a protocol that is not
	// incremental reaches it, because it spills no requests.
	MaxPendingRequests = 500_000
)

// The timers of spilled requests are spaced out, so an outage of any size costs a bounded share of the task's time.
const (
	spillDelay        = 200 * time.Millisecond
	firstSpillSpacing = 50 * time.Microsecond
	laterSpillSpacing = 500 * time.Microsecond
)

// requests sends the requests of workflows to endpoints. A request that can have a side effect is sent only after
// a checkpoint has stored it, so a repetition after a failure is identical and has the same idempotency key.
type requests struct {
	w       *Engine
	calls   *async.Calls[requestResult]
	backlog async.Backlog

	pending map[string]*pendingRequest // by key. The lists can also contain requests that were dropped
	flying  map[*pendingRequest]bool
	gate    async.CommitGate[*pendingRequest]
	queues  []*endpointQueue
}

// endpointQueue keeps an unavailable endpoint from delaying the requests to others.
type endpointQueue struct {
	name      string
	client    *endpoint.Client // nil if the current revision lacks the endpoint
	ready     []*pendingRequest
	flying    int
	length    int   // of its pending requests
	lastSpill int64 // the time of its latest timer
}

// pendingRequest refers to a pending step.
type pendingRequest struct {
	id, key  string // of the address, and the idempotency key
	step     int
	queue    *endpointQueue
	repeats  bool           // it may have been sent before a restart or a retry
	stop     *endpoint.Stop // set once the client has it
	attempts int            // that its step includes
}

type requestResult struct {
	*pendingRequest
	response endpoint.Response
	err      error
}

// restore finds the pending requests and replays of the checkpoint by their marker.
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
		if h.behind() {
			r.w.replays.pushBack(a.id)
		}
		r.w.cache.remove(h)
		for number, s := range h.Journal.Steps {
			if !s.Pending || s.Kind != replay.StepEndpoint || s.Due != 0 {
				continue
			}
			request, err := a.loadRequest(number)
			if err != nil {
				return err
			}
			p := r.admit(a, h.Journal, s, r.queueOf(request.Endpoint))
			p.repeats, p.queue.ready = true, append(p.queue.ready, p)
		}
	}
	if r.w.Status().Pending > 0 {
		r.w.ctx.Wake()
	}
	return nil
}

func (a address) loadRequest(number int) (*replay.Request, error) {
	request, err := replay.DecodeRequest(a.getRecord(stateJournal, requestRecord(number)))
	return request, a.corrupt(err)
}

func (r *requests) queueOf(name string) *endpointQueue {
	i := slices.IndexFunc(r.queues, func(q *endpointQueue) bool { return q.name == name })
	if i < 0 {
		i, r.queues = len(r.queues), append(r.queues, &endpointQueue{name: name, client: r.w.endpoints.Client(name)})
	}
	return r.queues[i]
}

func (r *requests) admit(a address, j *replay.Journal, s *replay.Step, q *endpointQueue) *pendingRequest {
	p := &pendingRequest{id: strings.Clone(a.id), key: j.StepKey(s.Number), step: s.Number, queue: q, repeats: s.Failed}
	q.length++
	r.pending[p.key] = p
	r.backlog.Add(1, 0)
	return p
}

// drop forgets a request, of which no further attempt starts.
func (r *requests) drop(key string) {
	if p := r.pending[key]; p != nil {
		p.stop.Stop()
		p.queue.length--
		delete(r.pending, key)
		r.backlog.Add(-1, 0)
	}
}

// dropRequests drops those of a handler's steps from a number on.
func (a address) dropRequests(h *handler, from int) {
	for _, s := range h.Journal.Steps[from:] {
		if s.Pending && s.Kind == replay.StepEndpoint {
			a.w.requests.drop(h.Journal.StepKey(s.Number))
		}
	}
}

func (a address) startRequest(h *handler, s *replay.Step, request *replay.Request) error {
	a.queueRequest(h, s, request)
	return a.putRecord(stateJournal, requestRecord(s.Number), replay.EncodeMessage(request, request.Body))
}

// queueRequest adds a request to the queue of its endpoint, or spills it.
func (a address) queueRequest(h *handler, s *replay.Step, request *replay.Request) {
	r, ctx := &a.w.requests, a.w.ctx
	q := r.queueOf(request.Endpoint)
	if h.protocol().incremental() && q.length >= min(MaxQueuedRequests, MaxPendingRequests/(len(a.w.function.Endpoints)+1)) {
		spacing := laterSpillSpacing
		if s.Due == 0 {
			spacing = firstSpillSpacing
		}
		q.lastSpill = max(q.lastSpill, ctx.Clock()+spillDelay.Microseconds()) + spacing.Microseconds()
		h.update(s, func() { s.Due = q.lastSpill })
		return
	}
	h.update(s, func() { s.Due = 0 })
	p := r.admit(a, h.Journal, s, q)
	safe := request.Method == http.MethodGet || request.Method == http.MethodHead
	if safe || a.w.options.Endpoints[request.Endpoint].SendUncommitted || !r.gate.Hold(p, r.gate.Epoch()) {
		p.queue.ready = append(p.queue.ready, p)
	} else if r.gate.Len() >= async.MaxBacklogRows {
		r.gate.Expedite()
	}
}
