package workflow

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
)

// requests sends the requests of workflows to endpoints. A request that can have a side effect is sent only after
// a checkpoint has stored it, so a repetition after a failure is identical and has the same idempotency key.
type requests struct {
	w       *Engine
	calls   *async.Calls[requestResult]
	backlog async.Backlog

	uncommitted []pendingRequest // in the order of their barriers
	ready       []pendingRequest
	lastBarrier uint64
	committed   atomic.Uint64
}

// pendingRequest refers to a pending step. Its handler can be terminated while the request waits.
type pendingRequest struct {
	id, key string // of the address, and the idempotency key
	step    int
	after   uint64 // the last barrier before it was issued
	size    int
}

type requestResult struct {
	pendingRequest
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
			if s.Pending && s.Kind == replay.StepEndpoint {
				r.ready = append(r.ready, r.admit(a, h.Journal, number, 0))
			}
		}
	}
	if len(r.ready) > 0 {
		r.w.ctx.Wake()
	}
	return nil
}

func (r *requests) admit(a address, j *replay.Journal, number, size int) pendingRequest {
	r.backlog.Add(1, size)
	return pendingRequest{id: strings.Clone(a.id), key: j.StepKey(number), step: number, after: r.lastBarrier, size: size}
}

func (a address) startRequest(j *replay.Journal, number int, request *replay.Request) error {
	r, ctx := &a.w.requests, a.w.ctx
	encoded := replay.EncodeMessage(request, request.Body)
	pending := r.admit(a, j, number, len(encoded))
	safe := request.Method == http.MethodGet || request.Method == http.MethodHead
	if safe || a.w.configs[request.Endpoint].SendUncommitted || ctx.Ephemeral || ctx.Checkpoints == nil {
		r.ready = append(r.ready, pending)
	} else {
		r.uncommitted = append(r.uncommitted, pending)
		ctx.Checkpoints.Request(operator.CheckpointRequest{After: r.lastBarrier})
	}
	return a.putRecord(stateJournal, requestRecord(number), encoded)
}

// advance delivers the responses that have arrived, sends the requests that can be sent, and updates the backpressure.
func (r *requests) advance() error {
	for _, result := range r.calls.Take() {
		if result.err != nil {
			return result.err
		}
		if err := r.deliver(result.pendingRequest, result.response); err != nil {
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
	r.backlog.Throttle()
	if r.backlog.Full() && slices.ContainsFunc(r.uncommitted, func(p pendingRequest) bool { return p.after == r.lastBarrier }) {
		r.w.ctx.Checkpoints.Request(operator.CheckpointRequest{After: r.lastBarrier, Urgent: true})
	}
	r.w.guest.PublishUsage()
	r.w.ctx.Meter.RequestsInFlight.Store(int64(r.calls.Flying()))
	return nil
}

// lookup returns the handler of a request, or nil if that handler was terminated.
func (r *requests) lookup(pending pendingRequest) (a address, h *handler, err error) {
	a = r.w.addressOf(pending.id)
	if h, err = a.loadHandler(); err == nil && h != nil && pending.step < len(h.Journal.Steps) && h.Journal.StepKey(pending.step) == pending.key {
		return a, h, nil
	}
	r.backlog.Add(-1, -pending.size)
	return a, nil, err
}

func (r *requests) send(pending pendingRequest) error {
	a, h, err := r.lookup(pending)
	if h == nil {
		return err
	}
	request, err := replay.DecodeRequest(a.getRecord(stateJournal, requestRecord(pending.step)))
	if err != nil {
		return a.corrupt(err)
	}
	client := r.w.endpoints.Client(request.Endpoint)
	if client == nil {
		return r.deliver(pending, endpoint.Response{Error: request.String() + ": the current revision no longer has this endpoint"})
	}
	r.calls.Start(func(ctx context.Context) requestResult {
		response, err := client.Do(ctx, &request.Request, pending.key)
		return requestResult{pending, response, err}
	})
	return nil
}

func (r *requests) deliver(pending pendingRequest, response endpoint.Response) error {
	a, h, err := r.lookup(pending)
	if h == nil {
		return err
	}
	r.backlog.Add(-1, -pending.size)
	name := requestRecord(pending.step)
	a.deleteRecord(stateJournal, name, len(a.getRecord(stateJournal, name)))
	if err := a.storeResponse(h.Journal, pending.step, replay.EncodeResponse(response)); err != nil {
		return err
	}
	return a.resume(h)
}
