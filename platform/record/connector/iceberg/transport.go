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
	"sync"
	"sync/atomic"

	"github.com/apache/iceberg-go/catalog/rest"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/weirstream/weir/platform/base/panics"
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
	cfg Catalog

	mu    sync.Mutex
	token *oauth2.Token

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
	for renew := false; ; renew = true {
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
		if err := t.authorize(req, body, renew); err != nil {
			return 0, nil, err
		}
		status, response, err = t.fetch(req)
		if renew || t.cfg.Credential == "" || status != http.StatusUnauthorized && status != statusTokenExpired {
			return status, response, err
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

// authorize signs a request or adds a bearer token to it.
func (t *transport) authorize(req *http.Request, body []byte, renew bool) (err error) {
	if t.cfg.Sign != nil {
		return t.cfg.Sign(req.Context(), req, body)
	}
	token := t.cfg.Token
	if t.cfg.Credential != "" {
		token, err = t.accessToken(req.Context(), renew)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return err
}

// accessToken returns the cached token, or exchanges the credential for a new one.
func (t *transport) accessToken(ctx context.Context, renew bool) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.token.Valid() && !renew {
		return t.token.AccessToken, nil
	}
	server, err := url.Parse(cmp.Or(t.cfg.TokenServer, strings.TrimSuffix(t.cfg.Address, "/")+"/v1/oauth/tokens"))
	if err != nil {
		return "", fmt.Errorf("%w: invalid token endpoint: %w", connector.ErrPermanent, withoutURL(err))
	}
	id, secret, found := strings.Cut(t.cfg.Credential, ":")
	if !found {
		id, secret = "", id
	}
	grant := clientcredentials.Config{ClientID: id, ClientSecret: secret, TokenURL: server.String(), Scopes: strings.Fields(t.cfg.Scope), AuthStyle: oauth2.AuthStyleInParams}
	if t.token, err = grant.Token(context.WithValue(ctx, oauth2.HTTPClient, t.cfg.Client)); err == nil {
		return t.token.AccessToken, nil
	}
	if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		status := rejected.Response.StatusCode
		err = fmt.Errorf("status %d %s: %s", status, rejected.ErrorCode, rejected.ErrorDescription)
		if status == http.StatusBadRequest || status == http.StatusUnauthorized || status == http.StatusForbidden {
			return "", fmt.Errorf("%w: %s rejected the credential: %w", connector.ErrPermanent, server.Host, err)
		}
	}
	return "", fmt.Errorf("cannot request a token from %s: %w", server.Host, withoutURL(err))
}
