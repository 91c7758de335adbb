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

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/oauth"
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
	name    string
	config  Config // with the values of its secrets
	base    *url.URL
	http    *http.Client
	limiter *limiter
	sign    Signer        // nil without AWS signing
	tokens  *oauth.Source // nil without OAuth
	secrets []secret
	stub    func(*Request) (Response, bool, error)
	report  func(reason string)
	unready error // why only a stub can answer

	intercept   Interceptor
	declaredURL string

	warn       func(warning string)
	redactions atomic.Int64 // successful responses that contained a credential
	warnedAt   atomic.Pointer[time.Time]
}

// Open returns a client with one task's share of the endpoint's limits. The client calls report with the reason for each
// failed attempt, and with "" after each successful one.
func Open(name string, config Config, tasks int, env Env, report func(reason string)) (*Client, error) {
	shares := max(tasks, 1) * max(config.Operators, 1)
	c := &Client{
		name: name, warn: env.Warn, stub: env.Stub, report: report, intercept: env.Intercept, declaredURL: config.URL,
		limiter: newLimiter(max(cmp.Or(config.Concurrency, DefaultConcurrency)/shares, 1), config.RateLimit/float64(shares)),
	}
	if err := c.connect(config, env); err != nil {
		c.unready = fmt.Errorf("endpoint %s: %w", name, err)
		if env.Stub == nil {
			return nil, c.unready
		}
	}
	return c, nil
}

func (c *Client) connect(config Config, env Env) (err error) {
	declared, values := config, map[string]string{}
	secret := func(namespace, name string) (string, error) {
		value, err := env.Secret(namespace, name)
		values[name] = strings.TrimSpace(value)
		return value, err
	}
	config.URL = "" // its secrets are encoded
	if c.config, err = config.MapStrings(func(text string) (string, error) { return secrets.Expand(text, secret) }); err != nil {
		return err
	}
	if c.config.URL, err = expandURL(c.declaredURL, secret); err != nil {
		return err
	}
	c.secrets = secretsOf(declared, values)
	if err := c.config.Validate(); err != nil {
		return fmt.Errorf("%w: %w", err, connector.ErrPermanent)
	}
	if c.base, err = url.Parse(c.config.URL); err != nil {
		return fmt.Errorf("the URL is invalid: %w", connector.ErrPermanent)
	}
	tlsConfig, err := c.config.tls()
	if err != nil {
		return err
	}
	if c.config.AWS != (AWS{}) {
		if env.Signer == nil {
			return errors.New("AWS signing is not available in this execution mode")
		}
		if c.sign, err = env.Signer(c.config.AWS); err != nil {
			return fmt.Errorf("%w: %w", err, connector.ErrPermanent)
		}
	}
	transport := &http.Transport{
		DialContext: env.Dial, Proxy: env.Proxy, TLSClientConfig: tlsConfig, ForceAttemptHTTP2: true,
		MaxIdleConnsPerHost: cap(c.limiter.slots), IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 64 << 10,
		// Requests share an HTTP/2 connection, so their timeouts do not close one whose peer has disappeared.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 15 * time.Second},
	}
	c.http = WithoutRedirects(transport)
	if c.config.OAuth != (OAuth{}) {
		c.tokens, err = c.config.tokenSource(env)
		c.http.Transport = &oauth.Transport{Source: c.tokens, Base: transport}
	}
	return err
}

// Backlog returns how many outstanding requests keep the endpoint busy and still complete within a few seconds.
func (c *Client) Backlog() int { return c.limiter.backlog() }

// Close closes idle connections.
func (c *Client) Close() {
	if c.http != nil {
		c.http.CloseIdleConnections()
	}
}

// Do sends a request and retries it. A request that fails has a Response with an Error. Do returns an error only if ctx
// is done or if no request can succeed until the configuration changes.
func (c *Client) Do(ctx context.Context, r *Request, idempotencyKey string) (Response, error) {
	if c.intercept == nil {
		return c.send(ctx, r, idempotencyKey)
	}
	return c.intercept(ctx, c.declaredURL, r, func() (Response, error) { return c.send(ctx, r, idempotencyKey) })
}

func (c *Client) send(ctx context.Context, r *Request, idempotencyKey string) (Response, error) {
	if c.stub != nil {
		if response, ok, err := c.stub(r); ok || err != nil {
			return response, err
		}
	}
	if c.unready != nil {
		return Response{}, c.unready
	}
	u, err := r.resolve(c.base)
	if err != nil {
		return Response{Error: fmt.Sprintf("%s: %v", r, err)}, nil
	}
	return c.retry(ctx, r, u, idempotencyKey)
}

// retry sends a valid request until it has a final response, or reaches a limit of the endpoint.
func (c *Client) retry(ctx context.Context, r *Request, u *url.URL, idempotencyKey string) (Response, error) {
	if !c.limiter.acquire(ctx) { // the wait for the first attempt does not count toward the timeout
		return Response{}, ctx.Err()
	}
	policy := RetryPolicy{
		FirstBackoff: firstBackoff, MaxBackoff: maxBackoff,
		Attempts: cmp.Or(c.config.Attempts, MaxAttempts), Timeout: duration(c.config.RetryTimeoutMs, DefaultRetryTimeout),
	}
	var response Response
	var reason string // why the last attempt failed
	var unanswered Unanswered
	attempts, err := policy.Run(ctx, func(a Attempt) (_ Verdict, err error) {
		if a.Number > 1 && !c.limiter.acquire(ctx) {
			return Verdict{}, ctx.Err()
		}
		response, err = c.attempt(ctx, r, u, idempotencyKey)
		c.limiter.release()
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
		if reason = c.redact(fmt.Sprintf("%s: %v", r, err)); isPermanent(err) {
			return Verdict{}, &permanentError{reason, err}
		}
		c.report(reason)
		requested := RetryAfter(response.Headers["retry-after"])
		if response.Status == http.StatusTooManyRequests { // the limit applies to the other requests as well
			c.limiter.pause(min(requested, maxBackoff))
		}
		return Verdict{Retry: !errors.Is(err, errTooLarge), RetryAfter: requested}, nil
	})
	if err != nil {
		return Response{}, err
	}
	if reason != "" {
		response.Error = AfterAttempts(reason, attempts)
	}
	return response, nil
}

var errInProgress = errors.New("status 409 Conflict: the server may still be processing an earlier attempt")

var errTooLarge = fmt.Errorf("the response exceeds the limit of %d MiB", MaxResponseBytes>>20)

type timeoutError time.Duration

func (e timeoutError) Error() string { return "no response within " + time.Duration(e).String() }

// attempt sends a request once. It returns an error, along with the response, for a status that should be retried.
func (c *Client) attempt(ctx context.Context, r *Request, u *url.URL, idempotencyKey string) (Response, error) {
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
	if err := c.authorize(request, r.Body); err != nil {
		return Response{}, err
	}
	if c.config.Attempts > 0 && r.Method != http.MethodGet && r.Method != http.MethodHead {
		preventResending(request.Header)
	}
	received, err := c.http.Do(request)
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
	response := c.response(request, received, body)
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
func (c *Client) authorize(r *http.Request, body []byte) error {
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
