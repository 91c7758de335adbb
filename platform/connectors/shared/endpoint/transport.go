package endpoint

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/base/problem"
)

// maxErrorBytes is how much RoundTrip keeps of the body of an unsuccessful response.
const maxErrorBytes = 64 << 10

// RoundTrip implements http.RoundTripper for a caller that has its own timeouts and retries. The path and query of the
// request are appended to the endpoint's URL. Secrets are removed from errors and from unsuccessful responses.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	return c.roundTrip(r, body)
}

// Stream is like RoundTrip, but the request's body can continue while the response is read. The endpoint must not sign requests.
func (c *Client) Stream(r *http.Request) (*http.Response, error) { return c.roundTrip(r, nil) }

func (c *Client) roundTrip(r *http.Request, signed []byte) (*http.Response, error) {
	conn := c.connection()
	request, err := c.relocate(conn, r, signed)
	if err != nil {
		return nil, err
	}
	response, err := conn.http.Transport.RoundTrip(request)
	if err != nil {
		c.limiter.release()
		if hint, ok := problem.HintOf(err); ok { // from the allowlist
			return nil, problem.Hint(&permanentError{conn.redact(err.Error()), err}, "%s", conn.redact(hint))
		}
		return nil, errors.New(conn.redact(err.Error()))
	}
	response.Body = limitedBody{response.Body, sync.OnceFunc(c.limiter.release)}
	if response.StatusCode/100 != 2 {
		body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes)) // it only explains the status
		_ = response.Body.Close()
		response.Body = io.NopCloser(strings.NewReader(conn.redactBody(request, response.StatusCode, body)))
		response.Header.Set("Location", conn.redact(response.Header.Get("Location")))
		if c.outdated(conn, response.StatusCode, nil) {
			return nil, errRotated
		}
	}
	return response, nil
}

// relocate returns the signed request to the endpoint. Unless it fails, it acquires a slot of the limiter.
func (c *Client) relocate(conn *connection, r *http.Request, body []byte) (_ *http.Request, err error) {
	if c.unready != nil {
		return nil, c.unready
	}
	path := r.URL.EscapedPath()
	if r.URL.RawQuery != "" {
		path += "?" + r.URL.RawQuery
	}
	request := r.Clone(r.Context())
	if request.URL, err = (&Request{Method: r.Method, Path: path}).resolve(conn.base); err != nil {
		return nil, err
	}
	request.Host = request.URL.Host
	if !c.limiter.acquire(r.Context()) {
		return nil, r.Context().Err()
	}
	if err := conn.authorize(request, body); err != nil {
		c.limiter.release()
		return nil, err
	}
	return request, nil
}

// limitedBody releases a slot of the limiter when the response has been read.
type limitedBody struct {
	io.ReadCloser
	release func()
}

func (b limitedBody) Close() error {
	b.release()
	return b.ReadCloser.Close()
}
