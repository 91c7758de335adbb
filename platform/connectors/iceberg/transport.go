package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/apache/iceberg-go/catalog/rest"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/connectors/shared/oauth"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	delegationHeader = "X-Iceberg-Access-Delegation"
	// statusTokenExpired is the status with which a catalog reports an expired token.
	statusTokenExpired = 419
)

// transport sends the library's requests through the connector's HTTP client, which applies the network rules of the
// namespace. It adds what the library lacks: it renews a rejected token, limits the size of a response, and never
// follows a redirect, to which the library would send the token.
type transport struct {
	cfg    Catalog
	tokens *oauth.Source // nil without client credentials

	answered atomic.Bool // a request has succeeded, so the address is that of a catalog
}

// exchange contains the settings and the outcome of one request, which the library does not expose.
type exchange struct {
	allSnapshots bool
	filter       func(body []byte) ([]byte, error) // if set, it replaces the body of a successful response

	status  int   // 200 for any success, or 0 without a response
	notJSON bool  // the response has a body that is not JSON
	err     error // the reason that there is no response
}

type exchangeKey struct{}

// call runs a library function that makes one request, and classifies its error.
func (t *transport) call(ctx context.Context, x *exchange, request func(context.Context) error) error {
	err := panics.Catch(func() error { return request(context.WithValue(ctx, exchangeKey{}, x)) })
	switch {
	case err == nil:
		t.answered.Store(true)
		return nil
	case x.err != nil:
		return x.err
	case x.status == 0: // the library rejected the request
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	case x.status == http.StatusOK && x.notJSON && t.answered.Load(): // such as a gateway's maintenance page
		return fmt.Errorf("invalid response from %s: %w", t.cfg.Address, withoutURL(err))
	case x.status == http.StatusOK:
		return fmt.Errorf("%w: invalid response: check that %s is the URL of an Iceberg REST catalog: %w", connector.ErrPermanent, t.cfg.Address, withoutURL(err))
	}
	return statusError(x.status, err)
}

// statusError adds the status to the error of a request, and marks it as permanent if a retry cannot help.
func statusError(status int, err error) error {
	err = fmt.Errorf("status %d %w", status, err)
	switch status {
	case http.StatusUnauthorized:
		return fmt.Errorf("%w: authentication with the catalog failed: check the credential or token option: %w", connector.ErrPermanent, err)
	case http.StatusForbidden:
		return fmt.Errorf("%w: the catalog denied access; grant the client permission to read, create and write tables: %w", connector.ErrPermanent, err)
	case http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusNotAcceptable, http.StatusUnprocessableEntity:
		return fmt.Errorf("%w: the catalog rejected the request: %w", connector.ErrPermanent, err)
	}
	return err
}

// withoutURL removes the URL from the error of an HTTP client, because its query may contain a secret.
func withoutURL(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	}
	return err
}

// RoundTrip implements http.RoundTripper for the requests that call makes.
func (t *transport) RoundTrip(req *http.Request) (_ *http.Response, err error) {
	var body []byte
	if req.Body != nil {
		defer req.Body.Close()
		if body, err = io.ReadAll(req.Body); err != nil {
			return nil, err
		}
	}
	x, address := req.Context().Value(exchangeKey{}).(*exchange), *req.URL
	if x.allSnapshots {
		query := address.Query()
		query.Set("snapshots", string(rest.SnapshotModeAll))
		address.RawQuery = query.Encode()
	}
	if x.status, body, x.err = t.send(req.Context(), req.Method, address.String(), body); x.err != nil {
		return nil, x.err
	}
	x.notJSON = len(body) > 0 && !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{"))
	if x.status == http.StatusOK && x.filter != nil {
		if body, err = x.filter(body); err != nil {
			return nil, err
		}
	}
	return &http.Response{StatusCode: x.status, ContentLength: int64(len(body)), Body: io.NopCloser(bytes.NewReader(body))}, nil
}

// send makes an authenticated request, and repeats it once with a new token if the token is rejected.
func (t *transport) send(ctx context.Context, method, address string, body []byte) (status int, response []byte, err error) {
	for repeated := false; ; repeated = true {
		req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
		if err != nil {
			return 0, nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
		req.Header.Set("Accept", "application/json")
		if body != nil {
			req.Header.Set("Content-Type", "application/json")
		}
		if t.cfg.Delegation != "" {
			req.Header.Set(delegationHeader, t.cfg.Delegation)
		}
		token, err := t.authorize(req, body)
		if err != nil {
			return 0, nil, err
		}
		status, response, err = t.fetch(req)
		switch {
		case err != nil || t.tokens == nil:
			return status, response, err
		case status == http.StatusOK:
			t.tokens.Accept(token)
			return status, response, nil
		case repeated || status != http.StatusUnauthorized && status != statusTokenExpired || !t.tokens.Reject(token):
			return status, []byte(t.tokens.Redact(string(response))), nil
		}
	}
}

func (t *transport) fetch(req *http.Request) (status int, body []byte, err error) {
	resp, err := t.cfg.Client.Do(req)
	if err != nil {
		return 0, nil, fmt.Errorf("%s is unreachable: %w", req.URL.Host, withoutURL(err))
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(resp.Body, maxMetadataBytes)); err != nil {
		return 0, nil, err
	}
	if resp.StatusCode/100 == 2 {
		return http.StatusOK, body, nil
	}
	return resp.StatusCode, body, nil
}

// authorize signs a request, or adds a bearer token to it and returns the token.
func (t *transport) authorize(req *http.Request, body []byte) (token string, err error) {
	if t.cfg.Sign != nil {
		return "", t.cfg.Sign(req.Context(), req, body)
	}
	if token = t.cfg.Token; t.tokens != nil {
		if token, err = t.tokens.Token(req.Context()); oauth.IsRejected(err) {
			err = fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return token, err
}

// tokenSource returns the source of tokens for the catalog's client credentials, or nil if it uses none.
func (c Catalog) tokenSource() *oauth.Source {
	if c.Credential == "" || c.Sign != nil {
		return nil
	}
	id, secret, found := strings.Cut(c.Credential, ":")
	if !found {
		id, secret = "", id
	}
	return oauth.NewSource(oauth.Grant{
		TokenURL: cmp.Or(c.TokenServer, strings.TrimSuffix(c.Address, "/")+"/v1/oauth/tokens"),
		ClientID: id, ClientSecret: secret, Scope: c.Scope, InBody: true, Client: c.Client,
	})
}
