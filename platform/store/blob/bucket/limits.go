package bucket

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"
)

// Limits bound what one request may take and how often it is made. Zero values
// mean the defaults.
type Limits struct {
	Attempts int           // of one request, the first included
	Backoff  time.Duration // before the second; it doubles, up to maxBackoff
	Answer   time.Duration // from a request's first byte to the answer's header
	Idle     time.Duration // without a byte of an answer's body
	// PartBytes is the size of the parts in which large objects travel, a multiple of 256 KiB.
	PartBytes int
	// Dial makes connections in place of this package's dialer, to whom Proxy names, if anybody.
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy func(*http.Request) (*url.URL, error)

	traffic *traffic
}

// traffic counts requests on the wire, of which an operation may make several.
type traffic struct{ requests, failed atomic.Uint64 }

func (t *traffic) note(resp *http.Response, err error) {
	t.requests.Add(1)
	if err != nil || resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode >= http.StatusInternalServerError {
		t.failed.Add(1)
	}
}

// Traffic is how many requests were made over the network, and how many of them
// came to nothing for the moment: those are made again, up to the limit of tries.
func (s *Store) Traffic() (requests, failed uint64) {
	return s.limits.traffic.requests.Load(), s.limits.traffic.failed.Load()
}

// The defaults. A part has to go up within the time for an answer:
// that asks for 140 kB/s.
const (
	DefaultAttempts = 5
	DefaultBackoff  = 100 * time.Millisecond
	DefaultAnswer   = 60 * time.Second
	DefaultIdle     = 30 * time.Second
	DefaultPart     = 8 << 20

	maxBackoff      = 5 * time.Second
	idleConnections = 256 // per host; state on disk has more than a hundred reads in flight per task

	// What was cut off without a word is made anew soon after the network is back. TCP
	// alone waits longer and longer before it sends again: up to half a minute after
	// half a minute. A store that is only slow acknowledges all the same.
	silence    = 10 * time.Second
	probeEvery = 2 * time.Second
	dialLimit  = 5 * time.Second

	abortLimit = 5 * time.Second // of giving parts up
)

func (l Limits) normalize() Limits {
	if l.Attempts == 0 {
		l.Attempts = DefaultAttempts
	}
	if l.Backoff == 0 {
		l.Backoff = DefaultBackoff
	}
	if l.Answer == 0 {
		l.Answer = DefaultAnswer
	}
	if l.Idle == 0 {
		l.Idle = DefaultIdle
	}
	if l.PartBytes == 0 {
		l.PartBytes = DefaultPart
	}
	l.traffic = new(traffic)
	return l
}

// client makes requests under the limits. No redirect is followed: where it leads
// nobody has signed for.
func (l Limits) client() *http.Client {
	dialer := &net.Dialer{Timeout: dialLimit, Control: impatient, KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: silence / 2, Interval: probeEvery, Count: int(silence / 2 / probeEvery),
	}}
	refuse := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	dial, proxy := dialer.DialContext, http.ProxyFromEnvironment
	if l.Dial != nil {
		dial, proxy = l.Dial, l.Proxy
	}
	return &http.Client{CheckRedirect: refuse, Transport: &bounded{limits: l, next: &http.Transport{
		Proxy: proxy, DialContext: dial, ForceAttemptHTTP2: true,
		MaxIdleConns: idleConnections, MaxIdleConnsPerHost: idleConnections,
		IdleConnTimeout: 90 * time.Second, TLSHandshakeTimeout: dialLimit, ExpectContinueTimeout: time.Second,
	}}}
}

// slowError is a request that ran into a limit of time. It is made again.
type slowError struct{ limit time.Duration }

func (e *slowError) Error() string   { return "no response within " + e.limit.String() }
func (e *slowError) Timeout() bool   { return true }
func (e *slowError) Temporary() bool { return true }

// bounded ends requests that make no progress.
type bounded struct {
	limits Limits
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (b *bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	slow := &slowError{b.limits.Answer}
	timer := time.AfterFunc(b.limits.Answer, func() { cancel(slow) })
	resp, err := b.next.RoundTrip(r.WithContext(ctx))
	timer.Stop()
	b.limits.traffic.note(resp, err)
	if err != nil {
		defer cancel(nil)
		if cause := context.Cause(ctx); cause == error(slow) {
			return nil, slow
		}
		return nil, err
	}
	resp.Body = &boundedBody{inner: resp.Body, ctx: ctx, cancel: cancel, limit: b.limits.Idle}
	return resp, nil
}

type boundedBody struct {
	inner  io.ReadCloser
	ctx    context.Context //nolint:containedctx // the request's
	cancel context.CancelCauseFunc
	limit  time.Duration
}

// Read implements io.Reader.
func (b *boundedBody) Read(p []byte) (int, error) {
	timer := time.AfterFunc(b.limit, func() { b.cancel(&slowError{b.limit}) })
	n, err := b.inner.Read(p)
	timer.Stop()
	var slow *slowError
	if err != nil && errors.As(context.Cause(b.ctx), &slow) {
		err = slow
	}
	return n, err
}

// Close implements io.Closer.
func (b *boundedBody) Close() error {
	err := b.inner.Close()
	b.cancel(nil)
	return err
}
