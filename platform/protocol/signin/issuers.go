package signin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
)

const (
	maxIssuers     = 1024
	discoveryPause = 5 * time.Second // after a failure
)

// ErrProvider reports that an identity provider could not be discovered.
var ErrProvider = errors.New("the identity provider is unavailable")

// ValidIssuer reports whether an issuer URL uses HTTPS or a loopback address.
func ValidIssuer(issuer string) bool {
	u, err := url.Parse(issuer)
	return err == nil && u.Host != "" && (u.Scheme == "https" || loopback(u.Hostname()))
}

// Issuers verifies the ID tokens of applications' users. The zero value is ready for concurrent use.
type Issuers struct {
	mu    sync.Mutex
	byURL map[string]*discovery
}

// discovery caches the metadata and keys of one provider.
type discovery struct {
	mu       sync.Mutex
	provider *oidc.Provider
	err      error
	retry    time.Time
}

func (s *Issuers) provider(issuer string) (*oidc.Provider, error) {
	s.mu.Lock()
	d := s.byURL[issuer]
	if d == nil {
		if s.byURL == nil || len(s.byURL) == maxIssuers {
			s.byURL = map[string]*discovery{}
		}
		d = &discovery{}
		s.byURL[issuer] = d
	}
	s.mu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.provider == nil && time.Now().After(d.retry) {
		d.provider, d.err = oidc.NewProvider(oidc.ClientContext(context.Background(), &http.Client{Timeout: askLimit}), issuer)
		d.retry = time.Now().Add(discoveryPause)
	}
	return d.provider, d.err
}

// Identity is a verified ID token.
type Identity struct {
	Expires time.Time
	claims  map[string]json.RawMessage
}

// Verify checks the signature, issuer, audience and expiration time of an ID token.
func (s *Issuers) Verify(ctx context.Context, issuer, audience, token string, now time.Time) (*Identity, error) {
	provider, err := s.provider(issuer)
	if err != nil {
		return nil, fmt.Errorf("%w: %.200v", ErrProvider, err)
	}
	verified, err := provider.Verifier(&oidc.Config{ClientID: audience, Now: func() time.Time { return now }}).Verify(ctx, token)
	if err != nil {
		return nil, problem.Refuse(auth.ErrUnauthenticated, "invalid ID token: %.200v", err)
	}
	identity := &Identity{Expires: verified.Expiry}
	return identity, verified.Claims(&identity.claims)
}

// Bind returns the values of claims, whose names are given by key column.
func (i *Identity) Bind(claims map[string]string) (auth.Binding, error) {
	binding := auth.Binding{}
	for column, claim := range claims {
		if binding[column] = i.claims[claim]; binding[column] == nil {
			return nil, problem.Refuse(auth.ErrDenied, "the ID token has no claim %q", claim)
		}
		// Many providers let users enter any value for these claims.
		verified := string(i.claims[claim+"_verified"])
		if (claim == "email" || claim == "phone_number") && verified != "true" && verified != `"true"` {
			return nil, problem.Refuse(auth.ErrDenied, "the identity provider has not verified the claim %q", claim)
		}
	}
	return binding, nil
}
