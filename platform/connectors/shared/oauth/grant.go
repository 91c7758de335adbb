package oauth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/weirstream/weir/platform/base/auth/secrets"
)

// assumedLifetime applies to a token whose response has no expires_in.
const assumedLifetime = time.Hour

// Grant describes a token request.
type Grant struct {
	TokenURL               string
	ClientID, ClientSecret string
	Scope                  string // separated by spaces
	Audience               string
	// InBody sends the client's credentials as form parameters. Otherwise HTTP Basic authentication is tried first.
	InBody bool
	// RequireExpiry disables the caching of a token without expires_in, for a caller that cannot detect its rejection.
	RequireExpiry bool
	Client        *http.Client
}

// RejectedError means that the token server has rejected the client's credentials, scope or audience.
type RejectedError struct{ host, reason string }

func (e *RejectedError) Error() string { return e.host + " rejected the credential: " + e.reason }

// IsRejected reports whether an error is a *RejectedError.
func IsRejected(err error) bool { return errors.As(err, new(*RejectedError)) }

// ValidURL reports whether a text can be the URL of a token server. A text that refers to a secret is checked after expansion.
func ValidURL(text string) bool {
	u, err := url.Parse(text)
	return secrets.HasRef(text) || err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
}

func (g *Grant) lifetime(token *oauth2.Token) time.Duration {
	if token.Expiry.IsZero() && !g.RequireExpiry {
		return assumedLifetime
	}
	return max(time.Until(token.Expiry), 0)
}

// request obtains a token. The library can also try both styles of authentication, but it reports only the second error,
// which would turn an outage during the first request into a rejection.
func (g *Grant) request(ctx context.Context) (*oauth2.Token, error) {
	if g.InBody {
		return g.requestWith(ctx, oauth2.AuthStyleInParams)
	}
	token, first := g.requestWith(ctx, oauth2.AuthStyleInHeader)
	if first == nil {
		return token, nil
	}
	token, err := g.requestWith(ctx, oauth2.AuthStyleInParams)
	if IsRejected(err) {
		return nil, first
	}
	g.InBody = err == nil
	return token, err
}

func (g *Grant) requestWith(ctx context.Context, style oauth2.AuthStyle) (*oauth2.Token, error) {
	server, err := url.Parse(g.TokenURL)
	if err != nil {
		return nil, errors.New("invalid token URL") // it can contain a secret
	}
	config := clientcredentials.Config{ClientID: g.ClientID, ClientSecret: g.ClientSecret, TokenURL: g.TokenURL, Scopes: strings.Fields(g.Scope), AuthStyle: style}
	if g.Audience != "" {
		config.EndpointParams = url.Values{"audience": {g.Audience}}
	}
	token, err := config.Token(context.WithValue(ctx, oauth2.HTTPClient, g.Client))
	if err == nil {
		return token, nil
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if response, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		reason := g.describe(response)
		if s := response.Response.StatusCode; s == http.StatusBadRequest || s == http.StatusUnauthorized || s == http.StatusForbidden {
			return nil, &RejectedError{server.Host, reason}
		}
		err = errors.New(reason)
	}
	return nil, fmt.Errorf("cannot request a token from %s: %w", server.Host, err)
}

// describe returns the status and the standard error fields of a response. The rest of the body can quote the request.
func (g *Grant) describe(e *oauth2.RetrieveError) string {
	text := strings.Trim(e.ErrorCode+": "+e.ErrorDescription, ": ")
	if len(g.ClientSecret) >= secrets.MinPatternBytes {
		text = secrets.Pattern(g.ClientSecret).ReplaceAllLiteralString(text, secrets.Redacted)
	}
	return strings.TrimSpace(fmt.Sprintf("status %d %.300s", e.Response.StatusCode, text))
}
