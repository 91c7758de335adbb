// Package oauth obtains access tokens with the OAuth 2.0 client credentials grant (RFC 6749, section 4.4) for endpoints,
// models and connectors. Tokens exist only in memory.
package oauth

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"regexp"
	"sync"
	"time"

	"golang.org/x/oauth2"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/httpclient"
)

const (
	requestTimeout = 30 * time.Second
	// retryDelay is the time after a failed token request before the next one.
	retryDelay = time.Second
	// renewalWait is how long a renewal can delay callers while the previous token is still valid.
	renewalWait = time.Second
	// replaceDelay limits token requests while a server rejects every token, because providers meter them.
	replaceDelay = 10 * time.Second
	// maxRedacted is the number of recent tokens that Redact recognizes.
	maxRedacted = 4
)

// NewClient returns an HTTP client for a token server. A nil TLS configuration uses the system's CA certificates.
func NewClient(dial httpclient.Dial, proxy func(*http.Request) (*url.URL, error), secure *tls.Config) *http.Client {
	return httpclient.New(dial, httpclient.Options{Proxy: proxy, TLS: secure, Protocol: httpclient.HTTP1, DisableKeepAlives: true})
}

// Source caches a token and renews it halfway through its lifetime. It is safe for concurrent use, and has at most one
// token request in flight.
type Source struct {
	grant Grant

	mu       sync.Mutex
	token    *oauth2.Token // nil before the first request and after a rejection
	renewAt  time.Time
	failure  error    // of the last request
	renewal  *renewal // nil unless a request is in flight
	rejected time.Time
	recent   []*regexp.Regexp
}

// renewal is a token request. Its results are valid when done is closed.
type renewal struct {
	started time.Time
	done    chan struct{}
	token   string
	err     error
}

// NewSource returns a source. It makes no request.
func NewSource(grant Grant) *Source { return &Source{grant: grant} }

// Token returns an access token. While the token server is unavailable, it returns the previous token until that expires.
func (s *Source) Token(ctx context.Context) (string, error) {
	token, r, err := s.cached(ctx)
	if r == nil {
		return token, err
	}
	var slow <-chan time.Time
	if token != "" {
		slow = time.After(renewalWait - time.Since(r.started))
	}
	select {
	case <-r.done:
		if token = cmp.Or(r.token, token); token == "" {
			return "", r.err
		}
		return token, nil
	case <-slow:
		return token, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// cached returns the usable token, if any, and the request for its successor if one is due.
func (s *Source) cached(ctx context.Context) (token string, r *renewal, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := !time.Now().Before(s.renewAt)
	if s.token.Valid() || s.token != nil && !due && s.failure == nil { // Valid has a margin that can exceed a short lifetime
		token = s.token.AccessToken
	}
	switch {
	case !due && token != "":
		return token, nil, nil
	case !due && s.failure != nil:
		return "", nil, s.failure
	case s.renewal == nil:
		s.renewal = &renewal{started: time.Now(), done: make(chan struct{})}
		go s.renew(context.WithoutCancel(ctx), s.renewal) // other callers may wait for it longer than this one
	}
	return token, s.renewal, nil
}

func (s *Source) renew(ctx context.Context, r *renewal) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	token, err := s.grant.request(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	defer close(r.done)
	if s.renewal, s.failure, r.err = nil, err, err; err != nil {
		s.renewAt = time.Now().Add(retryDelay)
		return
	}
	s.token, s.renewAt, r.token = token, time.Now().Add(s.grant.lifetime(token)/2), token.AccessToken
	if len(r.token) >= secrets.MinPatternBytes {
		s.recent = append(s.recent[max(len(s.recent)+1-maxRedacted, 0):], secrets.Pattern(r.token))
	}
}

// Reject discards a token that a server has rejected, and reports whether Token can now return another one.
func (s *Source) Reject(token string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == nil || s.token.AccessToken != token { // a concurrent request was rejected first
		return true
	}
	if time.Since(s.rejected) < replaceDelay {
		return false
	}
	s.token, s.rejected = nil, time.Now()
	return true
}

// Accept records that a server has accepted a token, so that its later rejection replaces it immediately.
func (s *Source) Accept(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token != nil && s.token.AccessToken == token {
		s.rejected = time.Time{}
	}
}

// Redact replaces the recent tokens in a text. A nil Source replaces nothing.
func (s *Source) Redact(text string) string {
	if s == nil {
		return text
	}
	s.mu.Lock()
	recent := s.recent
	s.mu.Unlock()
	for _, token := range recent {
		text = token.ReplaceAllLiteralString(text, secrets.Redacted)
	}
	return text
}
