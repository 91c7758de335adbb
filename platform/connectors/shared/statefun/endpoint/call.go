package endpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/base/trace"
	httpendpoint "github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

// Call posts a request to a function and returns the reply. All attempts have the same Idempotency-Key. The error is an
// *Error, or that of ctx.
func (e *Endpoint) Call(ctx context.Context, function, key string, request []byte) (reply []byte, err error) {
	budget, cancel := context.WithTimeout(ctx, e.call)
	defer cancel()
	target, attempt := e.url.target(function), e.attempt
	if e.grpc {
		target, attempt = strings.TrimSuffix(target, "/")+grpcMethod, e.attemptGRPC
	}
	var failed *Error
	// An attempt must start before the call's timeout, not at it.
	policy := httpendpoint.RetryPolicy{FirstBackoff: FirstBackoff, MaxBackoff: MaxBackoff, Timeout: e.call - time.Nanosecond}
	if e.Failed != nil {
		policy.OnRetry = func() { e.Failed(function, failed) }
	}
	_, err = policy.Run(ctx, func(a httpendpoint.Attempt) (v httpendpoint.Verdict, _ error) {
		if reply, failed, v.RetryAfter = attempt(budget, target, key, request); failed == nil {
			e.failures.Store(0)
			return v, nil
		}
		if ctx.Err() != nil {
			return v, ctx.Err()
		}
		failed.URL, failed.Attempts, failed.Took = target, a.Number, time.Since(a.Started)
		failed.Final = failed.Final || Denied(failed.Cause)
		if v.Retry = !failed.Final; failed.Final { // this is not an outage
			e.failures.Store(0)
		} else if e.failures.Add(1) > manyFailures {
			v.MinBackoff = min(backoffAfterMany, e.call/backoffAfterManyOf)
		}
		return v, nil
	})
	if err == nil && failed != nil {
		return nil, failed
	}
	return reply, err
}

// attempt makes one; wait is what the server asks for before the next.
func (e *Endpoint) attempt(budget context.Context, target, key string, request []byte) (reply []byte, failed *Error, wait time.Duration) {
	ctx, w := newWatch(budget)
	defer w.close()
	req, err := http.NewRequestWithContext(w.trace(ctx, e.write, e.read), http.MethodPost, target, bytes.NewReader(request))
	if err != nil {
		return nil, &Error{Final: true, Cause: fmt.Errorf("%w: %w", errRequest, err)}, 0
	}
	h := req.Header
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Accept", "application/octet-stream")
	h.Set("User-Agent", "statefun")
	setCallHeaders(budget, h, key)
	resp, err := e.client.Do(req)
	if err != nil {
		return nil, &Error{Cause: w.why(ctx, 0, err)}, 0
	}
	defer resp.Body.Close()
	failed = &Error{Status: resp.StatusCode, ContentType: resp.Header.Get("Content-Type")}
	body, err := w.readAll(resp, e.read)
	switch {
	case err != nil:
		failed.Cause = w.why(ctx, len(body), err)
		return nil, failed, 0
	case len(body) > MaxReplyBytes:
		failed.Final, failed.Cause = true, fmt.Errorf("%w: the size exceeds %d bytes", ErrTooLarge, MaxReplyBytes)
		return nil, failed, 0
	case resp.StatusCode < 200 || resp.StatusCode > 299:
		failed.Body = shown(body)
		failed.Final, failed.Cause = !passing(resp.StatusCode), statusError(resp, failed.Body)
		return nil, failed, httpclient.RetryAfter(resp.Header.Get("Retry-After"))
	}
	return body, nil, 0
}

func setCallHeaders(ctx context.Context, h http.Header, key string) {
	if key != "" {
		h.Set("Idempotency-Key", key)
	}
	if t := trace.From(ctx); t.On() {
		h.Set(trace.Header, t.String())
	}
}

func statusError(resp *http.Response, body string) error {
	text := resp.Status
	if to := resp.Header.Get("Location"); to != "" && resp.StatusCode/100 == 3 {
		text += ", a redirect to " + to + ", which Weir does not follow"
	}
	if body != "" {
		text += ": " + body
	}
	return fmt.Errorf("%w %s", ErrStatus, text)
}

// watch ends an attempt that stands still. Each step of it has a limit of its own,
// as deadlines on a connection cannot: several requests share one in HTTP/2.
type watch struct {
	cancel context.CancelCauseFunc

	mu    sync.Mutex // guards what follows; the transport tells of steps from its goroutines
	timer *time.Timer
	until time.Time
	limit time.Duration
	step  error // what it means to stand still here
}

// errStill is the cause of a context that a watch has ended.
var errStill = errors.New("the connection stalled")

func newWatch(ctx context.Context) (context.Context, *watch) {
	w := &watch{step: ErrConnect}
	ctx, w.cancel = context.WithCancelCause(ctx)
	return ctx, w
}

// enter begins a step. Until the first one the dialer has the limit.
func (w *watch) enter(step error, limit time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.step, w.limit, w.until = step, limit, time.Now().Add(limit)
	if w.timer == nil {
		w.timer = time.AfterFunc(limit, w.fire)
	} else {
		w.timer.Reset(limit)
	}
}

// leave goes back to where the dialer has the limit: the transport connects anew.
func (w *watch) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.step = ErrConnect
	if w.timer != nil {
		w.timer.Stop()
		w.until = time.Now().Add(MaxCallTimeout)
	}
}

func (w *watch) fire() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if left := time.Until(w.until); left > 0 { // another step began meanwhile
		w.timer.Reset(left)
		return
	}
	w.cancel(errStill)
}

func (w *watch) close() {
	w.mu.Lock()
	if w.timer != nil {
		w.timer.Stop()
	}
	w.mu.Unlock()
	w.cancel(nil)
}

// trace has the transport tell of its steps.
func (w *watch) trace(ctx context.Context, write, read time.Duration) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { w.leave() },
		GotConn: func(httptrace.GotConnInfo) { w.enter(ErrSend, write) },
		WroteRequest: func(info httptrace.WroteRequestInfo) {
			if info.Err == nil && w.at(ErrSend) { // the answer may have begun
				w.enter(ErrSilent, read)
			}
		},
		GotFirstResponseByte: func() { w.enter(ErrStalled, read) },
	})
}

func (w *watch) at(step error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.step == step
}

// readAll reads a body up to a byte more than is allowed.
func (w *watch) readAll(resp *http.Response, read time.Duration) ([]byte, error) {
	body := make([]byte, 0, max(min(resp.ContentLength, maxTrustedBytes), 511)+1)
	for len(body) <= MaxReplyBytes {
		if len(body) == cap(body) {
			body = append(body, 0)[:len(body)]
		}
		n, err := resp.Body.Read(body[len(body):min(cap(body), MaxReplyBytes+1)])
		body = body[:len(body)+n]
		switch {
		case err == io.EOF:
			return body, nil
		case err != nil:
			return body, err
		}
		w.enter(ErrStalled, read)
	}
	return body, nil
}

// why names what an attempt met, after so many bytes of an answer.
func (w *watch) why(ctx context.Context, got int, err error) error {
	w.mu.Lock()
	step, limit := w.step, w.limit
	w.mu.Unlock()
	var repeated *url.Error // it has the URL again
	if errors.As(err, &repeated) {
		err = repeated.Err
	}
	after := ""
	if step == ErrStalled {
		after = fmt.Sprintf(" after %d bytes", got)
	}
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errStill):
		return fmt.Errorf("%w%s: no data was transferred for %s", step, after, limit)
	case cause != nil:
		return fmt.Errorf("%w%s within the call timeout", step, after)
	case step == ErrConnect:
		return fmt.Errorf("%w: %w", ErrConnect, err)
	case step == ErrStalled:
		return fmt.Errorf("%w%s: %w", ErrHalf, after, err)
	}
	return fmt.Errorf("%w: %w", ErrLost, err)
}
