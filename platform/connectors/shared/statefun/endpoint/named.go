package endpoint

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	httpendpoint "github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

// Named selects a named endpoint of the pipeline, which provides the base URL, credentials, TLS settings and limits.
type Named struct {
	Name   string              `json:"name"`
	Path   string              `json:"path,omitempty"` // it can contain NamePlaceholder
	Config httpendpoint.Config `json:"config"`
}

// URL identifies the functions in messages. The real URL can contain a secret.
func (n *Named) URL() string {
	if n.Path == "" {
		return "endpoint://" + n.Name
	}
	return "endpoint://" + n.Name + "/" + strings.TrimPrefix(n.Path, "/")
}

func (n *Named) check() error {
	text := strings.ReplaceAll(n.URL(), NamePlaceholder, "x")
	if _, err := url.Parse(text); err != nil || strings.ContainsAny(text, "{}# ") {
		return fmt.Errorf("%w: path %q must be URL-encoded, and the only supported placeholder is %s", ErrConfig, n.Path, NamePlaceholder)
	}
	return nil
}

// NewNamed returns an endpoint for a configuration with Named, whose requests pass through transport.
func NewNamed(c Config, transport http.RoundTripper) *Endpoint {
	named := c.Named.Config
	c.CallTimeoutMs, c.ReadMs = cmp.Or(c.CallTimeoutMs, named.RetryTimeoutMs), cmp.Or(c.ReadMs, named.TimeoutMs)
	return newEndpoint(c, template{text: c.Named.URL()}, transport)
}

// NamedConfig returns the configuration of the transport for NewNamed.
func (c Config) NamedConfig() httpendpoint.Config {
	named := c.Named.Config
	named.HTTP2 = c.GRPC
	return named
}
