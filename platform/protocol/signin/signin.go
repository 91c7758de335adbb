// Package signin authenticates users with an OpenID Connect identity provider. A user who signs in receives an expiring
// Weir token with the role that is mapped to one of their groups. The API, the audit log, the PostgreSQL port and
// revocation therefore deal only with tokens.
//
// The console and the command line share one redirect URL. The server stores nothing during a sign-in: the state is
// sealed and carried by the browser, so any controller can handle the next step.
//
// The package does not depend on the catalog; the function that issues tokens is passed in.
package signin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/weirstream/weir/platform/base/auth"
)

// The HTTP paths for sign-in. None of them requires authentication, because the caller has no token yet.
const (
	Path         = auth.SignInPath
	callbackPath = Path + "/callback"
	howPath      = Path + "/how"
	tokenPath    = Path + "/token"
	endPath      = Path + "/end"
)

// Limits.
const (
	DefaultLasts = 12 * time.Hour
	flowLasts    = 10 * time.Minute // from the redirect to the provider until the callback
	grantLasts   = 5 * time.Minute  // for the CLI to fetch its token; users may have to copy the code manually
	askLimit     = 10 * time.Second // for a response from the provider
	maxForm      = 64 << 10
)

// Options configures the identity provider and the mapping of groups to roles.
type Options struct {
	Issuer     string // empty disables sign-in
	ClientID   string
	Secret     string        // empty for a public client
	SecretFile string        // the file that Secret was read from, if any
	Scopes     []string      // in addition to openid, email and profile
	Claim      string        // the claim that lists the groups, as a dotted path; the default is groups
	Roles      []string      // GROUP=ROLE or GROUP=ROLE@NAMESPACE; the first match applies, and * matches all users
	Lasts      time.Duration // the token lifetime; 0 means DefaultLasts
	// PublicURL is the URL at which browsers reach this server. If it is empty, it is derived from the request.
	PublicURL string
}

// User is a signed-in user and the user's role.
type User struct {
	Name      string `json:"name"`
	Role      string `json:"role"`
	Namespace string `json:"namespace,omitempty"`
}

// Deps holds the handler's dependencies.
type Deps struct {
	// Issue creates a token that is valid until the given time.
	Issue func(context.Context, User, time.Duration) (token string, expires time.Time, err error)
	// End revokes the token in a "Bearer TOKEN" header.
	End   func(ctx context.Context, header string) error
	Key   func() string // the same on all controllers
	Clock func() time.Time
	Log   *slog.Logger
}

// Handler serves all requests under Path.
type Handler struct {
	o     Options
	d     Deps
	rules []rule

	mu       sync.Mutex // guards provider
	provider *oidc.Provider
}

// rule maps a group to a role.
type rule struct{ group, role, namespace string }

// New validates the options. The provider is contacted only at sign-in, so it may be unavailable
// while Weir starts.
func New(o Options, d Deps) (*Handler, error) {
	h := &Handler{o: o, d: d}
	switch {
	case !ValidIssuer(o.Issuer):
		return nil, fmt.Errorf("invalid --oidc-issuer %s: expected the https:// issuer URL of the identity provider", o.Issuer)
	case o.ClientID == "":
		return nil, errors.New("--oidc-client is required: set it to Weir's client ID at the identity provider")
	case len(o.Roles) == 0:
		return nil, errors.New("--oidc-role is required to grant users access; use GROUP=read, GROUP=deploy@NAMESPACE or *=read")
	}
	if o.PublicURL != "" {
		if u, err := url.Parse(o.PublicURL); err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
			return nil, fmt.Errorf("invalid --public-url %s: expected a URL such as https://weir.example.com", o.PublicURL)
		}
	}
	for _, text := range o.Roles {
		at := strings.LastIndexByte(text, '=') // a group name can contain '='
		if at < 1 {
			return nil, fmt.Errorf("invalid --oidc-role %s: expected GROUP=ROLE or GROUP=ROLE@NAMESPACE", text)
		}
		r := rule{group: text[:at]}
		r.role, r.namespace, _ = strings.Cut(text[at+1:], "@")
		if !slices.Contains([]string{"admin", "deploy", "read"}, r.role) {
			return nil, fmt.Errorf("invalid --oidc-role %s: role %q cannot be assigned to users; use admin, deploy or read", text, r.role)
		}
		h.rules = append(h.rules, r)
	}
	if h.o.Lasts == 0 {
		h.o.Lasts = DefaultLasts
	}
	if h.o.Claim == "" {
		h.o.Claim = "groups"
	}
	return h, nil
}

func loopback(host string) bool { return host == "localhost" || host == "127.0.0.1" || host == "::1" }

// known discovers the provider, and caches the result.
func (h *Handler) known() (*oidc.Provider, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.provider == nil {
		// The provider keeps the context, and uses its HTTP client to fetch new keys.
		p, err := oidc.NewProvider(h.context(context.Background()), h.o.Issuer)
		if err != nil {
			return nil, fmt.Errorf("OpenID Connect discovery failed: %w", err)
		}
		h.provider = p
	}
	return h.provider, nil
}

func (h *Handler) context(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, &http.Client{Timeout: askLimit})
}

func (h *Handler) client(r *http.Request, p *oidc.Provider) *oauth2.Config {
	return &oauth2.Config{
		ClientID: h.o.ClientID, ClientSecret: h.o.Secret, Endpoint: p.Endpoint(), RedirectURL: h.base(r) + callbackPath,
		Scopes: append([]string{oidc.ScopeOpenID, "email", "profile"}, h.o.Scopes...),
	}
}

// base returns the URL at which the browser reaches this server. The provider checks it against its registered redirect URLs.
func (h *Handler) base(r *http.Request) string {
	if h.o.PublicURL != "" {
		return strings.TrimRight(h.o.PublicURL, "/")
	}
	scheme, host := "http", r.Host
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		scheme = "https"
	}
	if by := r.Header.Get("X-Forwarded-Host"); by != "" {
		host = by
	}
	return scheme + "://" + host
}

// person returns the user that an ID token describes.
func (h *Handler) person(subject string, claims map[string]any) (User, error) {
	p := User{Name: subject}
	for _, claim := range []string{"name", "preferred_username", "email"} { // in ascending order of preference
		if s, ok := claims[claim].(string); ok && s != "" {
			p.Name = s
		}
	}
	groups := groupsOf(claims, h.o.Claim)
	for _, r := range h.rules {
		if r.group == "*" || slices.Contains(groups, r.group) {
			p.Role, p.Namespace = r.role, r.namespace
			return p, nil
		}
	}
	if len(groups) == 0 {
		return p, fmt.Errorf("user %s is authenticated, but the identity provider returned no groups in the %s claim; enable the claim at the provider, "+
			"request it with --oidc-scope, or select another claim with --oidc-groups", p.Name, h.o.Claim)
	}
	return p, fmt.Errorf("user %s is authenticated, but does not belong to any group that is mapped to a role", p.Name)
}

// groupsOf returns the names in a claim, which is a list or a single name. Dots select nested objects, as in
// realm_access.roles. A claim whose own name contains dots takes precedence.
func groupsOf(claims map[string]any, path string) (out []string) {
	value, ok := claims[path]
	if !ok {
		if first, rest, nested := strings.Cut(path, "."); nested {
			if inner, ok := claims[first].(map[string]any); ok {
				return groupsOf(inner, rest)
			}
		}
		return nil
	}
	switch v := value.(type) {
	case string:
		return []string{v}
	case []any:
		for _, one := range v {
			if s, ok := one.(string); ok {
				out = append(out, s)
			}
		}
	}
	return out
}
