package endpoint

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/connectors/shared/oauth"
	"github.com/weirstream/weir/platform/record/connector"
)

// A client that is in use reads its secrets again after refreshInterval, or after minRefreshInterval if they are rejected.
const (
	refreshInterval    = time.Minute
	minRefreshInterval = time.Second
)

type secretName struct{ namespace, name string }

// connection contains everything that depends on the values of an endpoint's secrets. It is replaced when they change.
type connection struct {
	config  Config // with the values of its secrets
	values  map[secretName]string
	base    *url.URL
	http    *http.Client
	sign    Signer        // nil without AWS signing
	tokens  *oauth.Source // nil without OAuth
	secrets []secret
}

func (c *connection) open(config Config, env Env, concurrency int) (err error) {
	declared, values := config, map[string]string{}
	c.values = map[secretName]string{}
	secret := func(namespace, name string) (string, error) {
		value, err := env.Secret(namespace, name)
		values[name], c.values[secretName{namespace, name}] = strings.TrimSpace(value), value
		return value, err
	}
	config.URL = "" // its secrets are encoded
	if c.config, err = config.MapStrings(func(text string) (string, error) { return secrets.Expand(text, secret) }); err != nil {
		return err
	}
	if c.config.URL, err = expandURL(declared.URL, secret); err != nil {
		return err
	}
	c.secrets = secretsOf(declared, values)
	if err := c.config.Validate(); err != nil {
		return fmt.Errorf("%w: %w", err, connector.ErrPermanent)
	}
	if c.base, err = url.Parse(c.config.URL); err != nil {
		return fmt.Errorf("the URL is invalid: %w", connector.ErrPermanent)
	}
	tlsConfig, err := c.config.tls()
	if err != nil {
		return err
	}
	if c.config.AWS != (AWS{}) {
		if env.Signer == nil {
			return errors.New("AWS signing is not available in this execution mode")
		}
		if c.sign, err = env.Signer(c.config.AWS); err != nil {
			return fmt.Errorf("%w: %w", err, connector.ErrPermanent)
		}
	}
	options := httpclient.Options{
		Proxy: env.Proxy, TLS: tlsConfig, MaxIdleConnections: concurrency, MaxHeaderBytes: 64 << 10,
		PingAfter: httpclient.PingInterval(time.Duration(config.TimeoutMs) * time.Millisecond),
	}
	if config.HTTP2 {
		options.Protocol = httpclient.HTTP2
	}
	transport := httpclient.NewTransport(env.Dial, options)
	c.http = httpclient.WithoutRedirects(transport)
	if c.config.OAuth != (OAuth{}) {
		c.tokens, err = c.config.tokenSource(env)
		c.http.Transport = &oauth.Transport{Source: c.tokens, Base: transport}
	}
	return err
}

// Redact removes the endpoint's secrets from text.
func (c *Client) Redact(text string) string { return c.current.Load().redact(text) }

// rotation keeps a client's connection up to date.
type rotation struct {
	current atomic.Pointer[connection]
	mu      sync.Mutex // held while secrets are read
	readAt  time.Time
}

// connection returns the current connection. It never waits for a controller.
func (c *Client) connection() *connection {
	conn := c.current.Load()
	if len(conn.values) == 0 || !c.mu.TryLock() {
		return conn
	}
	if time.Since(c.readAt) < refreshInterval {
		c.mu.Unlock()
		return conn
	}
	go func() {
		defer c.mu.Unlock()
		c.refresh()
	}()
	return conn
}

// outdated reports whether an attempt was rejected, and the secrets have changed since its connection was opened.
func (c *Client) outdated(used *connection, status int, err error) bool {
	if status != http.StatusUnauthorized && status != http.StatusForbidden && !isPermanent(err) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.readAt) >= minRefreshInterval {
		c.refresh()
	}
	return c.current.Load() != used
}

// refresh replaces the connection if a secret has changed. It keeps the values of secrets that cannot be read.
func (c *Client) refresh() {
	defer func() { c.readAt = time.Now() }()
	old, next, changed := c.current.Load(), &connection{}, false
	for s, before := range old.values {
		value, err := c.env.Secret(s.namespace, s.name)
		if err != nil {
			return
		}
		changed = changed || value != before
	}
	if !changed {
		return
	}
	if next.open(c.config, c.env, cap(c.limiter.slots)) == nil {
		c.current.Store(next)
		old.http.CloseIdleConnections()
	} else if c.env.Warn != nil { // the error could quote a secret
		c.env.Warn(fmt.Sprintf("endpoint %s: cannot use the new values of its secrets; keeping the previous ones", c.name))
	}
}
