package http

import (
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/connectors/shared/oauth"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

const (
	tokenPrefix = "token_"
	// maxErrorBytes is how much of an error response is searched for a token before the response is shortened.
	maxErrorBytes = 64 << 10
)

// oauthFields are the options of the client credentials grant.
var oauthFields = slices.Concat([]connector.Field{
	{Name: "token_url", Type: connector.Text, Role: connector.RoleAccess, Doc: "The URL of an OAuth 2.0 token endpoint. The connector requests bearer tokens with the client credentials grant, " +
		"renews them before they expire, and repeats a request once with a new token after status 401."},
	{Name: "client_id", Type: connector.Text, Role: connector.RoleAccess, Doc: "The OAuth client ID."},
	{Name: "client_secret", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The OAuth client secret."},
	{Name: "scope", Type: connector.Text, Role: connector.RoleAccess, Doc: "The OAuth scopes to request, separated by spaces."},
	{Name: "audience", Type: connector.Text, Role: connector.RoleAccess, Doc: "The audience parameter of the token request, which providers such as Auth0 require."},
}, tlsoptions.PrefixedFields(tokenPrefix, "This option applies to the connection to token_url."))

// SecurityFields are the TLS and OAuth options of sources and sinks.
var SecurityFields = slices.Concat(tlsoptions.Fields, oauthFields)

// client is the HTTP client of a source or sink.
type client struct {
	*http.Client
	tokens *oauth.Source // nil without OAuth
}

// newClient returns a client that waits for response headers until the timeout. It makes no request.
func newClient(spec connector.Spec, env connector.Env, v connector.Values) (c client, err error) {
	secure, err := tlsoptions.Config(spec, v)
	if err != nil {
		return c, err
	}
	if strings.HasPrefix(v.Text("url"), "http://") && (v.Has("ca") || v.Has("certificate")) {
		return c, spec.Fault("url", "certificates require TLS, but the URL starts with http://: use https://")
	}
	timeout := v.Duration("timeout")
	transport := httpclient.NewTransport(env.Dial, httpclient.Options{
		Proxy: env.Proxy, TLS: secure, HandshakeTimeout: timeout, HeaderTimeout: timeout, PingAfter: httpclient.PingInterval(timeout),
	})
	c.Client = httpclient.WithoutRedirects(transport)
	if c.tokens, err = tokenSource(spec, env, v); c.tokens != nil {
		c.Transport = &oauth.Transport{Source: c.tokens, Base: transport}
	}
	return c, err
}

// tokenSource returns nil if no OAuth option is set.
func tokenSource(spec connector.Spec, env connector.Env, v connector.Values) (*oauth.Source, error) {
	if !slices.ContainsFunc(oauthFields, func(f connector.Field) bool { return v.Has(f.Name) }) {
		return nil, nil
	}
	text := func(option string) string { return strings.TrimSpace(v.Text(option)) }
	for _, required := range []string{"token_url", "client_id", "client_secret"} {
		if text(required) == "" {
			return nil, spec.Fault(required, "this option is required for OAuth")
		}
	}
	if !oauth.ValidURL(text("token_url")) {
		return nil, spec.Fault("token_url", "expected an HTTP or HTTPS URL, such as https://login.example.com/oauth2/token")
	}
	for _, option := range v.Given() {
		if option == "token" || strings.EqualFold(option, "headers.Authorization") {
			return nil, spec.Fault(option, "this option cannot be combined with token_url")
		}
	}
	secure, err := tlsoptions.PrefixedConfig(spec, v, tokenPrefix)
	if err != nil {
		return nil, err
	}
	return oauth.NewSource(oauth.Grant{
		TokenURL: text("token_url"), ClientID: text("client_id"), ClientSecret: text("client_secret"), Scope: text("scope"), Audience: text("audience"),
		Client: oauth.NewClient(env.Dial, env.Proxy, secure),
	}), nil
}

// reason returns the start of a response's body as one line, without access tokens.
func (c client) reason(body io.Reader) string {
	head, err := io.ReadAll(io.LimitReader(body, maxErrorBytes))
	if err != nil { // the body could end within a token
		return ""
	}
	text := c.tokens.Redact(string(head))
	return strings.Join(strings.Fields(strings.ToValidUTF8(text[:min(len(text), maxReason)], "")), " ")
}
