package oauth

import (
	"net/http"

	"github.com/weirstream/weir/platform/record/connector"
)

// Transport adds a bearer token to each request, and repeats a request once with a new token after status 401. Rejected
// client credentials are a permanent error. The client must not follow redirects.
type Transport struct {
	Source *Source
	Base   *http.Transport
}

// RoundTrip implements http.RoundTripper. A request with a body must have GetBody.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	for repeated := false; ; repeated = true {
		token, err := t.Source.Token(r.Context())
		if IsRejected(err) {
			err = connector.InvalidConfig(err)
		}
		if err != nil {
			return nil, err
		}
		response, err := t.send(r, token)
		switch {
		case err != nil:
			return nil, err
		case response.StatusCode != http.StatusUnauthorized:
			t.Source.Accept(token)
			return response, nil
		case repeated || !t.Source.Reject(token):
			return response, nil
		}
		_ = response.Body.Close()
	}
}

func (t *Transport) send(r *http.Request, token string) (_ *http.Response, err error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+token)
	if r.GetBody != nil {
		if r.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	return t.Base.RoundTrip(r)
}

// CloseIdleConnections is called by http.Client.
func (t *Transport) CloseIdleConnections() { t.Base.CloseIdleConnections() }
