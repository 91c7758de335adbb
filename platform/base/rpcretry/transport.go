package rpcretry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// MaxKept is the maximum size of a request body that is buffered for a retry.
const MaxKept = 1 << 20

var (
	// ErrNowhere is returned if no leader is known.
	ErrNowhere = errors.New("the cluster currently has no leader")
	// ErrCut is returned if a call was sent but no response arrived.
	ErrCut = errors.New("the leader became unavailable before responding: the call may have taken effect, so check before you retry it")
)

// Transport is an http.RoundTripper that sends calls to the current leader. If the leader fails or steps
// down, it retries with the next leader for up to Limit.
type Transport struct {
	Next http.RoundTripper
	// Target returns the leader's URL, or an empty string if it is currently unknown. An error is permanent, and calls
	// are rejected immediately.
	Target func() (string, error)
	// Failed, if set, is called when a URL is unreachable.
	Failed func(url string)
	// Silent reports whether the process at a URL has stopped responding. If it is nil, a call waits for as long as the
	// connection is open.
	Silent func(ctx context.Context, url string) bool
	// Twice reports whether a call is idempotent.
	Twice func(r *http.Request) bool
}

// RoundTrip implements http.RoundTripper. An error wraps ErrCut unless nothing was sent.
func (w *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	body, whole, err := keep(r)
	if err != nil {
		return nil, err
	}
	for begun := time.Now(); ; {
		target, err := w.Target()
		if err != nil {
			return nil, err
		}
		answer, err := w.try(r, target, body())
		refused := err == nil && answer.Header.Get(Header) != ""
		unsent := errors.Is(err, ErrNowhere) || NotSent(err)
		if err == nil && !refused || !unsent && !(whole && (refused || w.Twice(r))) || time.Since(begun) > Limit || r.Context().Err() != nil {
			if err != nil && !unsent && r.Context().Err() == nil {
				err = fmt.Errorf("%w (%w)", ErrCut, err)
			}
			return answer, err
		}
		if refused {
			_, _ = io.Copy(io.Discard, io.LimitReader(answer.Body, MaxKept)) // so that the connection can be used again
			_ = answer.Body.Close()
		}
		select {
		case <-time.After(pause):
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
}

func (w *Transport) try(r *http.Request, target string, body io.ReadCloser) (*http.Response, error) {
	if target == "" {
		return nil, ErrNowhere
	}
	to, err := url.Parse(target)
	if err != nil {
		return nil, err
	}
	out := r.Clone(r.Context())
	out.URL.Scheme, out.URL.Host, out.Body = to.Scheme, to.Host, body
	answer, err := w.ask(out, target)
	if err != nil && w.Failed != nil && r.Context().Err() == nil {
		w.Failed(target)
	}
	return answer, err
}

// keep buffers a request body so that it can be sent repeatedly. A body that is large or has an unknown length is
// streamed instead, and whole is false.
func keep(r *http.Request) (body func() io.ReadCloser, whole bool, err error) {
	if r.Body == nil || r.Body == http.NoBody {
		return func() io.ReadCloser { return r.Body }, true, nil
	}
	if r.ContentLength < 0 || r.ContentLength > MaxKept {
		// A transport that fails to dial has not read the body, but closes it.
		return func() io.ReadCloser { return io.NopCloser(r.Body) }, false, nil
	}
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, false, err
	}
	return func() io.ReadCloser { return io.NopCloser(bytes.NewReader(b)) }, true, nil
}
