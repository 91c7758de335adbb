package endpoint

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	firstBackoff = 100 * time.Millisecond
	maxBackoff   = 10 * time.Second
)

// Env connects a client to the process that runs it.
type Env struct {
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy  func(*http.Request) (*url.URL, error)
	Secret func(namespace, name string) (string, error)
	// Signer returns the signer of an endpoint whose secrets have been expanded.
	Signer func(AWS) (Signer, error)
	// Stub, if set, can answer a request in place of the server. An error fails the job.
	Stub func(*Request) (response Response, ok bool, err error)
	// Intercept, if set, handles every request.
	Intercept Interceptor
	// Warn, if set, receives warnings. It must be safe for concurrent use.
	Warn func(warning string)
}

// Interceptor returns the response to a request, which it can obtain by calling send. The URL is that of the endpoint,
// with its secrets unexpanded.
type Interceptor func(ctx context.Context, url string, r *Request, send func() (Response, error)) (Response, error)

// Client sends the requests of one task to one endpoint. It is safe for concurrent use.
type Client struct {
	rotation
	name    string
	config  Config // with references to its secrets
	env     Env
	limiter *limiter
	report  func(reason string)
	unready error // why only a stub can answer

	redactions atomic.Int64 // successful responses that contained a credential
	warnedAt   atomic.Pointer[time.Time]
}

// Open returns a client with one task's share of the endpoint's limits. The client calls report with the reason for each
// failed attempt, and with "" after each successful one.
func Open(name string, config Config, tasks int, env Env, report func(reason string)) (*Client, error) {
	shares := max(tasks, 1) * max(config.Operators, 1)
	c := &Client{
		name: name, config: config, env: env, report: report,
		limiter: newLimiter(max(cmp.Or(config.Concurrency, DefaultConcurrency)/shares, 1), config.RateLimit/float64(shares)),
	}
	c.readAt = time.Now()
	c.current.Store(&connection{})
	if err := c.current.Load().open(config, env, cap(c.limiter.slots)); err != nil {
		c.unready = fmt.Errorf("endpoint %s: %w", name, err)
		if env.Stub == nil {
			return nil, c.unready
		}
	}
	return c, nil
}

// Backlog returns how many outstanding requests keep the endpoint busy and still complete within a few seconds.
func (c *Client) Backlog() int { return c.limiter.backlog() }

// Close closes idle connections.
func (c *Client) Close() {
	if conn := c.current.Load(); conn.http != nil {
		conn.http.CloseIdleConnections()
	}
}

// Do sends a request and retries it. A request that fails has a Response with an Error. Do returns an error only if ctx
// is done or if no request can succeed until the configuration changes.
func (c *Client) Do(ctx context.Context, r *Request, idempotencyKey string) (Response, error) {
	return c.DoUntil(ctx, nil, r, idempotencyKey)
}

// DoUntil is like Do, but can also return ErrStopped. stop can be nil.
func (c *Client) DoUntil(ctx context.Context, stop *Stop, r *Request, idempotencyKey string) (Response, error) {
	if c.env.Intercept == nil {
		return c.send(ctx, stop, r, idempotencyKey)
	}
	return c.env.Intercept(ctx, c.config.URL, r, func() (Response, error) { return c.send(ctx, stop, r, idempotencyKey) })
}

func (c *Client) send(ctx context.Context, stop *Stop, r *Request, idempotencyKey string) (Response, error) {
	if c.env.Stub != nil {
		if response, ok, err := c.env.Stub(r); ok || err != nil {
			return response, err
		}
	}
	if c.unready != nil {
		return Response{}, c.unready
	}
	if _, err := r.resolve(c.current.Load().base); err != nil {
		return Response{Error: fmt.Sprintf("%s: %v", r, err)}, nil
	}
	return c.retry(ctx, stop, r, idempotencyKey)
}

// retry sends a valid request until it has a final response, or reaches a limit of the endpoint.
func (c *Client) retry(ctx context.Context, stop *Stop, r *Request, idempotencyKey string) (Response, error) {
	waiting, release := stop.waiting(ctx)
	defer release()
	if !c.limiter.acquire(waiting) { // the wait for the first attempt does not count toward the timeout
		return Response{}, cmp.Or(ctx.Err(), ErrStopped)
	}
	policy := RetryPolicy{
		FirstBackoff: firstBackoff, MaxBackoff: maxBackoff,
		Attempts: cmp.Or(c.config.Attempts, MaxAttempts), Timeout: duration(c.config.RetryTimeoutMs, DefaultRetryTimeout),
	}
	var response Response
	var reason string // why the last attempt failed
	var unanswered Unanswered
	attempts, err := policy.Run(waiting, func(a Attempt) (_ Verdict, err error) {
		if a.Number > 1 && !c.limiter.acquire(waiting) {
			return Verdict{}, waiting.Err()
		}
		if !stop.begin() {
			c.limiter.release()
			return Verdict{}, ErrStopped
		}
		conn := c.connection()
		response, err = c.attempt(ctx, conn, r, idempotencyKey)
		c.limiter.release()
		if c.outdated(conn, response.Status, err) && (err != nil || a.Number < policy.Attempts) {
			err = errRotated
		}
		left := policy.Timeout - time.Since(a.Started)
		if unanswered.InProgress(response.Status, left-maxBackoff) && idempotencyKey != "" && a.Number < policy.Attempts {
			err = errInProgress
		}
		if reason = ""; err == nil {
			c.report("")
			return Verdict{}, nil
		}
		if ctx.Err() != nil {
			return Verdict{}, ctx.Err()
		}
		if reason = conn.redact(fmt.Sprintf("%s: %v", r, err)); isPermanent(err) {
			return Verdict{}, &permanentError{reason, err}
		}
		c.report(reason)
		stop.recordError(reason)
		requested := httpclient.RetryAfter(response.Headers["retry-after"])
		if response.Status == http.StatusTooManyRequests { // the limit applies to the other requests as well
			c.limiter.pause(min(requested, maxBackoff))
		}
		return Verdict{Retry: !errors.Is(err, errTooLarge), RetryAfter: requested}, nil
	})
	if err != nil && ctx.Err() == nil && waiting.Err() != nil {
		c.report("") // no further attempt would clear the problem
		err = ErrStopped
	}
	if err != nil {
		return Response{}, err
	}
	if reason != "" {
		response.Error = AfterAttempts(reason, attempts)
	}
	return response, nil
}

var errRotated = errors.New("the previous value of a secret was rejected")

var errInProgress = errors.New("status 409 Conflict: the server may still be processing an earlier attempt")

var errTooLarge = fmt.Errorf("the response exceeds the limit of %d MiB", MaxResponseBytes>>20)

type timeoutError time.Duration

func (e timeoutError) Error() string { return "no response within " + time.Duration(e).String() }

// attempt sends a request once. It returns an error, along with the response, for a status that should be retried.
func (c *Client) attempt(ctx context.Context, conn *connection, r *Request, idempotencyKey string) (Response, error) {
	u, err := r.resolve(conn.base)
	if err != nil {
		return Response{}, err
	}
	timeout := duration(c.config.TimeoutMs, DefaultTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, timeoutError(timeout))
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, r.Method, u.String(), bytes.NewReader(r.Body))
	if err != nil {
		return Response{}, withoutURL(err)
	}
	request.Header.Set("User-Agent", "weir")
	if idempotencyKey != "" {
		request.Header.Set("Idempotency-Key", idempotencyKey)
	}
	setHeaders(request, r.Headers)
	if err := conn.authorize(request, r.Body); err != nil {
		return Response{}, err
	}
	if c.config.Attempts > 0 && r.Method != http.MethodGet && r.Method != http.MethodHead {
		preventResending(request.Header)
	}
	received, err := conn.http.Do(request)
	if err != nil {
		return Response{}, withoutURL(err)
	}
	defer received.Body.Close()
	body, err := io.ReadAll(io.LimitReader(received.Body, MaxResponseBytes+1))
	if err != nil {
		return Response{}, fmt.Errorf("cannot read the response: %w", err)
	}
	if len(body) > MaxResponseBytes {
		return Response{}, errTooLarge
	}
	response := c.response(conn, request, received, body)
	if s := response.Status; Retryable(s) {
		return response, fmt.Errorf("status %d %s", s, http.StatusText(s))
	}
	return response, nil
}

// preventResending keeps net/http from adding attempts of its own. If a reused connection closes without a response, it sends
// GET and HEAD requests again, and all requests that have one of these headers in its canonical spelling.
func preventResending(h http.Header) {
	for _, name := range []string{"Idempotency-Key", "X-Idempotency-Key"} {
		if values, ok := h[name]; ok {
			delete(h, name)
			h[strings.ToLower(name)] = values
		}
	}
}

func setHeaders(r *http.Request, headers map[string]string) {
	for name, value := range headers {
		r.Header.Set(name, strings.TrimSpace(value))
	}
}

// authorize adds the endpoint's headers to a request, and signs it.
func (c *connection) authorize(r *http.Request, body []byte) error {
	setHeaders(r, c.config.Headers)
	r.Header.Del("Accept-Encoding") // the transport negotiates it, and redaction requires the decoded body
	if c.sign == nil {
		return nil
	}
	return c.sign(r, body)
}

// withoutURL strips the URL, which can contain a secret, from an error of net/http.
func withoutURL(err error) error {
	var wrapped *url.Error
	if errors.As(err, &wrapped) {
		return wrapped.Err
	}
	return err
}

func isPermanent(err error) bool {
	var certificate *tls.CertificateVerificationError
	return errors.Is(err, connector.ErrPermanent) || errors.As(err, &certificate) || errors.Is(err, http.ErrSchemeMismatch)
}

// permanentError fails the job. Its message is redacted.
type permanentError struct {
	message string
	cause   error
}

func (e *permanentError) Error() string   { return e.message }
func (e *permanentError) Unwrap() []error { return []error{e.cause, connector.ErrPermanent} }
