package endpoint

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Request is a request to an endpoint. Nothing in it is expanded, so it cannot refer to a secret.
type Request struct {
	Endpoint string            `json:"endpoint"`
	Method   string            `json:"method"`
	Path     string            `json:"path"` // appended to the endpoint's URL; it can include a query
	Headers  map[string]string `json:"headers,omitempty"`
	Body     []byte            `json:"-"`
}

// Response is the outcome of a request after its last attempt.
type Response struct {
	Status  int               `json:"status"`  // 0 if no response was received
	Headers map[string]string `json:"headers"` // by lowercase name
	Error   string            `json:"error"`   // set if the request was invalid or its last attempt failed
	Body    []byte            `json:"-"`
}

// String describes the request in messages. It omits the query, which can contain personal data.
func (r *Request) String() string {
	path, _, _ := strings.Cut(r.Path, "?")
	return strings.TrimSpace(r.Method+" "+path) + " on endpoint " + r.Endpoint
}

var methods = []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}

// resolve validates the request and returns its URL, which is always below base.
func (r *Request) resolve(base *url.URL) (*url.URL, error) {
	if !slices.Contains(methods, r.Method) {
		return nil, fmt.Errorf("the method must be one of %s", strings.Join(methods, ", "))
	}
	if err := checkHeaders(r.Headers); err != nil {
		return nil, err
	}
	escaped, query, _ := strings.Cut(r.Path, "?")
	path, err := url.PathUnescape(escaped)
	switch {
	case err != nil || strings.Contains(r.Path, "#"):
		return nil, errors.New("the request path must be URL-encoded")
	case strings.HasPrefix(escaped, "http://") || strings.HasPrefix(escaped, "https://"):
		return nil, errors.New("expected a path relative to the endpoint, not an absolute URL")
	case slices.Contains(strings.FieldsFunc(path, func(r rune) bool { return r == '/' || r == '\\' || r == ';' }), ".."):
		return nil, errors.New("the path must not contain '..'")
	case strings.ContainsFunc(query, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, errors.New("the query string must be URL-encoded")
	}
	u := *base
	if escaped != "" {
		u.RawPath = strings.TrimSuffix(base.EscapedPath(), "/") + "/" + escapeRest(strings.TrimPrefix(escaped, "/"))
		if u.Path, err = url.PathUnescape(u.RawPath); err != nil {
			return nil, err
		}
	}
	if u.RawQuery != "" && query != "" {
		u.RawQuery += "&"
	}
	u.RawQuery += query
	return &u, nil
}

// escapeRest encodes the characters that are invalid in a path, and keeps the existing escapes.
func escapeRest(path string) string {
	var out strings.Builder
	for _, c := range []byte(path) {
		if c <= ' ' || c > '~' || strings.IndexByte("\"<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&out, "%%%02X", c)
		} else {
			out.WriteByte(c)
		}
	}
	return out.String()
}
