package http

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/weirstream/weir/platform/record/connector"
)

// Try sends a HEAD request, which has no side effects. Most endpoints that accept rows reject that method, but the
// response still reveals whether the credentials are valid.
func (s *sink) Try(ctx context.Context) (saw string, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodHead, s.url, nil)
	if err != nil {
		return "", fmt.Errorf("%s: cannot create the request: %w", s.host, connector.ErrPermanent)
	}
	r.Header = s.header.Clone()
	a, err := s.client.Do(r)
	if err != nil {
		if whole := (*url.Error)(nil); errors.As(err, &whole) {
			err = whole.Err // the outer error contains the URL
		}
		return "", fmt.Errorf("%s: %w", s.host, err)
	}
	if err := a.Body.Close(); err != nil {
		return "", err
	}
	if a.StatusCode == http.StatusUnauthorized || a.StatusCode == http.StatusForbidden {
		return "", fmt.Errorf("%s rejected the token or headers (status %d)", s.host, a.StatusCode)
	}
	return fmt.Sprintf("%s is reachable", s.host), nil
}
