package udf

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/store/state"
)

// workflowRequests sends the requests of workflows to endpoints. A request that can have a side effect is sent only after
// a checkpoint has stored it, so a repetition after a failure is identical and has the same idempotency key.
type workflowRequests struct {
	w       *workflows
	clients endpointClients
	calls   *async.Calls[requestResult]
	backlog async.Backlog

	uncommitted []workflowRequest // in the order of their barriers
	ready       []workflowRequest
	lastBarrier uint64
	committed   atomic.Uint64
}

// workflowRequest refers to a pending step. Its handler can be terminated while the request waits.
type workflowRequest struct {
	id, key string // of the address, and the idempotency key
	step    int
	after   uint64 // the last barrier before it was issued
	size    int
}

type requestResult struct {
	workflowRequest
	response endpoint.Response
	err      error
}

func (r *workflowRequests) open(w *workflows) error {
	ctx := w.o.ctx
	r.w, r.lastBarrier = w, ctx.RestoredFrom
	r.backlog = async.Backlog{Checkpoints: ctx.Checkpoints, Wake: ctx.Wake}
	err := r.clients.open(w.o.ctx, w.o, w.function.Endpoints)
	r.calls = async.New[requestResult](max(r.clients.backlog, 1), ctx.Wake)
	if err != nil {
		return err
	}
	return r.restore()
}

// restore finds the pending requests of the checkpoint by their queueMarker.
func (r *workflowRequests) restore() error {
	backend := r.w.o.ctx.State
	var due []state.Firing
	for count := -1; count < len(due); {
		count = len(due)
		due = append(due, backend.Due(state.EventTime, queueMarker.Time, MaxFirings, nil)...)
	}
	for _, d := range due {
		a := r.w.addressAt(d.Slot)
		h, err := a.loadHandler()
		if err != nil {
			return err
		}
		if h == nil {
			continue // an earlier revision dropped the state
		}
		backend.SetTimer(d.Slot, queueMarker)
		for number, s := range h.Journal.Steps {
			if s.Pending && s.Kind == stepEndpoint {
				r.ready = append(r.ready, r.admit(a, h.Journal, number, 0))
			}
		}
	}
	if len(r.ready) > 0 {
		r.w.o.ctx.Wake()
	}
	return nil
}

func (r *workflowRequests) close() {
	r.calls.Close()
	r.clients.close()
	r.backlog.Close()
}

func (r *workflowRequests) admit(a address, j *journal, number, size int) workflowRequest {
	r.backlog.Add(1, size)
	return workflowRequest{id: strings.Clone(a.id), key: j.stepKey(number), step: number, after: r.lastBarrier, size: size}
}

func (a address) startRequest(j *journal, number int, request *stepRequest) error {
	r, ctx := &a.w.requests, a.w.o.ctx
	encoded := encodeMessage(request, request.Body)
	pending := r.admit(a, j, number, len(encoded))
	safe := request.Method == http.MethodGet || request.Method == http.MethodHead
	if safe || a.w.o.config.Endpoints[request.Endpoint].SendUncommitted || ctx.Ephemeral || ctx.Checkpoints == nil {
		r.ready = append(r.ready, pending)
	} else {
		r.uncommitted = append(r.uncommitted, pending)
		ctx.Checkpoints.Request(operator.CheckpointRequest{After: r.lastBarrier})
	}
	return a.putRecord(stateJournal, requestRecord(number), encoded)
}

// Publishes implements operator.CommitListener.
func (o *Operator) Publishes() bool { return false }

// Committed implements operator.CommitListener.
func (o *Operator) Committed(c operator.Commit) {
	if w := o.workflows; w != nil && !c.Durable && len(w.function.Endpoints) > 0 {
		w.requests.committed.Store(c.Checkpoint)
		o.ctx.Wake()
	}
}

// advance delivers the responses that have arrived, sends the requests that can be sent, and updates the backpressure.
func (r *workflowRequests) advance() error {
	for _, result := range r.calls.Take() {
		if result.err != nil {
			return result.err
		}
		if err := r.deliver(result.workflowRequest, result.response); err != nil {
			return err
		}
	}
	for committed := r.committed.Load(); len(r.uncommitted) > 0 && r.uncommitted[0].after < committed; {
		r.ready, r.uncommitted = append(r.ready, r.uncommitted[0]), r.uncommitted[1:]
	}
	for len(r.ready) > 0 && r.calls.Room() {
		pending := r.ready[0]
		r.ready = r.ready[1:]
		if err := r.send(pending); err != nil {
			return err
		}
	}
	o := r.w.o
	r.backlog.Throttle()
	if r.backlog.Full() && slices.ContainsFunc(r.uncommitted, func(p workflowRequest) bool { return p.after == r.lastBarrier }) {
		o.ctx.Checkpoints.Request(operator.CheckpointRequest{After: r.lastBarrier, Urgent: true})
	}
	o.meter()
	o.ctx.Meter.RequestsInFlight.Store(int64(r.calls.Flying()))
	return nil
}

// lookup returns the handler of a request, or nil if that handler was terminated.
func (r *workflowRequests) lookup(pending workflowRequest) (a address, h *handler, err error) {
	a = r.w.addressOf(pending.id)
	if h, err = a.loadHandler(); err == nil && h != nil && pending.step < len(h.Journal.Steps) && h.Journal.stepKey(pending.step) == pending.key {
		return a, h, nil
	}
	r.backlog.Add(-1, -pending.size)
	return a, nil, err
}

func (r *workflowRequests) send(pending workflowRequest) error {
	a, h, err := r.lookup(pending)
	if h == nil {
		return err
	}
	request, err := decodeRequest(a.getRecord(stateJournal, requestRecord(pending.step)))
	if err != nil {
		return a.corrupt(err)
	}
	client := r.clients.byName[request.Endpoint]
	if client == nil {
		return r.deliver(pending, endpoint.Response{Error: request.String() + ": the current revision no longer has this endpoint"})
	}
	r.calls.Start(func(ctx context.Context) requestResult {
		response, err := client.Do(ctx, &request.Request, pending.key)
		return requestResult{pending, response, err}
	})
	return nil
}

func (r *workflowRequests) deliver(pending workflowRequest, response endpoint.Response) error {
	a, h, err := r.lookup(pending)
	if h == nil {
		return err
	}
	r.backlog.Add(-1, -pending.size)
	name := requestRecord(pending.step)
	a.deleteRecord(stateJournal, name, len(a.getRecord(stateJournal, name)))
	if err := a.storeResponse(h.Journal, pending.step, encodeResponse(response)); err != nil {
		return err
	}
	return a.resume(h)
}
