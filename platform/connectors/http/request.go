package http

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	firstPause   = 100 * time.Millisecond
	longestPause = 5 * time.Second
	maxReason    = 200     // bytes of a response that are shown to users
	maxAnswer    = 1 << 20 // that are read, so that the connection can be used again
)

// answer classifies the status of a response.
type answer int

const (
	accepted answer = iota
	later           // a retry may succeed
	refusing        // these rows are rejected
	mistaken        // no rows can succeed: the configuration is wrong
)

func meaning(status int) answer {
	switch {
	case status >= 200 && status < 300:
		return accepted
	case connector.TransientStatus(status):
		return later
	case status == http.StatusBadRequest, status == http.StatusConflict, status == http.StatusRequestEntityTooLarge, status == http.StatusUnprocessableEntity:
		return refusing
	}
	return mistaken
}

// request sends a body until it receives a final response. refused is the reason if the server rejects it.
func (s *sink) request(ctx context.Context, body []byte, key string) (refused, err error) {
	begin := time.Now()
	told := false
	defer func() {
		if told && err == nil {
			connector.ReportRetry(ctx, "")
		}
	}()
	retry := backoff.Policy{Initial: firstPause, Max: longestPause}.Start()
	var unanswered endpoint.Unanswered
	for {
		status, text, after, err := s.once(ctx, body, key)
		inProgress := unanswered.InProgress(status, s.retryFor-time.Since(begin)-longestPause)
		if err == nil {
			said := errors.New(strings.TrimSpace(fmt.Sprintf("%s responded with %d %s", s.host, status, text)))
			switch meaning(status) {
			case accepted:
				return nil, nil
			case refusing:
				if !inProgress {
					return said, nil
				}
			case mistaken:
				return nil, fmt.Errorf("http sink: %w: %w", connector.ErrPermanent, said)
			}
			err = said
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if errors.Is(err, connector.ErrPermanent) {
			return nil, fmt.Errorf("http sink: %w", err)
		}
		wait := max(retry.Next(), after)
		if time.Since(begin)+wait > s.retryFor {
			backoff.Sleep(ctx, min(after, s.retryFor-time.Since(begin))) // the restarted job sends the request immediately
			return nil, fmt.Errorf("http sink: failed after retrying for %s: %w", time.Since(begin).Round(time.Millisecond), err)
		}
		told = true
		connector.ReportRetry(ctx, err.Error())
		if !backoff.Sleep(ctx, wait) {
			return nil, ctx.Err()
		}
	}
}

// once sends a body once. after is the delay that the server requests.
func (s *sink) once(ctx context.Context, body []byte, key string) (status int, text string, after time.Duration, err error) {
	r, err := http.NewRequestWithContext(ctx, s.method, s.url, bytes.NewReader(body))
	if err != nil {
		return 0, "", 0, fmt.Errorf("%s: cannot create the request: %w", s.host, connector.ErrPermanent)
	}
	r.Header = s.header.Clone()
	r.Header.Set("Idempotency-Key", key)
	if s.signer != nil {
		s.signer.Sign(r.Header, key, body, time.Now())
	}
	a, err := s.client.Do(r)
	if err != nil {
		if whole := (*url.Error)(nil); errors.As(err, &whole) {
			err = whole.Err // the outer error contains the URL
		}
		return 0, "", 0, fmt.Errorf("%s: %w", s.host, err)
	}
	defer a.Body.Close()
	text = s.client.reason(a.Body)
	_, _ = io.Copy(io.Discard, io.LimitReader(a.Body, maxAnswer)) // the status is the outcome
	return a.StatusCode, text, httpclient.RetryAfter(a.Header.Get("Retry-After")), nil
}
