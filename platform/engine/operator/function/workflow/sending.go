package workflow

import (
	"cmp"
	"context"
	"errors"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

// advance delivers the responses that have arrived, sends the requests that can be sent, and updates the backpressure.
func (r *requests) advance() error {
	for _, result := range r.calls.Take() {
		result.queue.flying--
		delete(r.flying, result.pendingRequest)
		if err := r.deliver(result); err != nil {
			return err
		}
	}
	for _, p := range r.gate.Release(nil) {
		p.queue.ready = append(p.queue.ready, p)
	}
	for p := r.next(); p != nil; p = r.next() {
		if err := r.send(p); err != nil {
			return err
		}
	}
	r.backlog.Throttle()
	r.w.guest.PublishUsage()
	r.w.ctx.Meter.MessagesWaiting.Store(int64(len(r.pending)))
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
	put(&r.flying, p, true)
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
	s := h.Journal.Steps[result.step]
	if result.recordAttempts(h); s.Canceling {
		o = canceled(s, result.effect())
		o.Response = &result.response
	}
	if err := a.complete(h, s, o, result.response.Body); err != nil {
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

func (p *pendingRequest) recordAttempts(h *handler) {
	if p.stop != nil {
		s := h.Journal.Steps[p.step]
		attempts, lastError := p.stop.Attempts()
		h.update(s, func() { s.Attempts, s.LastError = s.Attempts+attempts-p.attempts, cmp.Or(lastError, s.LastError) })
		p.attempts = attempts
	}
}

// recordRetries adds the failed attempts of the requests in flight to their timelines.
func (r *requests) recordRetries() error {
	for p := range r.flying {
		if attempts, lastError := p.stop.Attempts(); lastError == "" || attempts == p.attempts {
			continue
		}
		_, h, err := r.lookup(p)
		if err != nil {
			return err
		}
		if h != nil {
			p.recordAttempts(h)
			r.w.cache.dirty[h.id] = h
		}
	}
	return nil
}
