// Package endpoint is the HTTP client behind the named endpoints of pipelines and the models of SQL. It adds the
// configured credentials, enforces concurrency and rate limits, and retries. Secrets exist only inside a Client.
// Callers with another protocol, such as remote functions, share its RetryPolicy.
package endpoint

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/auth/secrets"
)

// Defaults and limits of an endpoint.
const (
	DefaultTimeout      = 30 * time.Second
	DefaultRetryTimeout = 5 * time.Minute
	DefaultConcurrency  = 64
	MaxConcurrency      = 4096
	MaxAttempts         = 1000
	MaxHeaders          = 64
	MaxResponseBytes    = 4 << 20
)

// Config describes an endpoint. Its strings can refer to secrets, and zero values select the defaults.
type Config struct {
	URL     string            `json:"url"`
	Headers map[string]string `json:"headers,omitempty"`
	// CA, Certificate and CertificateKey are in PEM format.
	CA             string `json:"ca,omitempty"`
	Certificate    string `json:"certificate,omitempty"`
	CertificateKey string `json:"certificate_key,omitempty"`
	TimeoutMs      int64  `json:"timeout_ms,omitempty"` // of one attempt
	// Concurrency and RateLimit (attempts per second) apply to the whole pipeline.
	Concurrency int     `json:"concurrency,omitempty"`
	RateLimit   float64 `json:"rate_limit,omitempty"`
	// Attempts and RetryTimeoutMs limit the retries of one request.
	Attempts       int   `json:"attempts,omitempty"`
	RetryTimeoutMs int64 `json:"retry_timeout_ms,omitempty"`
	AWS            AWS   `json:"aws,omitzero"`
	OAuth          OAuth `json:"oauth,omitzero"`
	// UnredactedSecrets names the secrets that successful responses can contain although they look like credentials.
	UnredactedSecrets []string `json:"unredacted_secrets,omitempty"`
	// SendUncommitted lets a function send any request before a checkpoint has stored it.
	SendUncommitted bool `json:"send_uncommitted,omitempty"`
	// Operators is the number of operators that share Concurrency and RateLimit.
	Operators int `json:"operators,omitempty"`
	// HTTP2 selects HTTP/2 even without TLS, as gRPC requires.
	HTTP2 bool `json:"-"`
}

// MapStrings returns a copy in which f has replaced each string that can refer to a secret.
func (c Config) MapStrings(f func(string) (string, error)) (Config, error) {
	var err error
	for _, s := range []*string{
		&c.URL, &c.CA, &c.Certificate, &c.CertificateKey, &c.AWS.AccessKey, &c.AWS.SecretKey, &c.AWS.SessionToken,
		&c.OAuth.TokenURL, &c.OAuth.ClientID, &c.OAuth.ClientSecret, &c.OAuth.Scope, &c.OAuth.Audience, &c.OAuth.CA,
	} {
		if *s, err = f(*s); err != nil {
			return c, err
		}
	}
	c.Headers = maps.Clone(c.Headers)
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		if c.Headers[name], err = f(c.Headers[name]); err != nil {
			return c, err
		}
	}
	return c, nil
}

// Validate checks all values that do not refer to a secret. Its errors never quote a value.
func (c Config) Validate() error {
	if !secrets.HasRef(c.URL) {
		u, err := url.Parse(c.URL)
		switch {
		case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
			return errors.New("the URL must start with http:// or https:// and contain a host")
		case u.User != nil:
			return errors.New("the URL must not contain credentials: use an Authorization header with ${secret:NAME}")
		case u.Scheme == "http" && c.CA+c.Certificate != "":
			return errors.New("certificates require a URL that starts with https://")
		}
	}
	if err := errors.Join(checkHeaders(c.Headers), c.AWS.validate()); err != nil {
		return err
	}
	if _, err := c.tls(); err != nil {
		return err
	}
	if slices.ContainsFunc(c.UnredactedSecrets, func(name string) bool { return name == "" || secrets.HasRef(name) }) {
		return errors.New("list the unredacted secrets by name, without ${secret:...}")
	}
	return c.validateOAuth()
}

func (c Config) tls() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != "" && !secrets.HasRef(c.CA) {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(c.CA)) {
			return nil, errors.New("the ca option contains no certificate: expected PEM data starting with -----BEGIN CERTIFICATE-----")
		}
	}
	if (c.Certificate == "") != (c.CertificateKey == "") {
		return nil, errors.New("the options 'certificate' and 'certificate_key' must be set together")
	}
	if c.Certificate != "" && !secrets.HasRef(c.Certificate+c.CertificateKey) {
		pair, err := tls.X509KeyPair([]byte(c.Certificate), []byte(c.CertificateKey))
		if err != nil {
			return nil, fmt.Errorf("cannot load the client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func checkHeaders(headers map[string]string) error {
	if len(headers) > MaxHeaders {
		return fmt.Errorf("too many headers: %d (the limit is %d)", len(headers), MaxHeaders)
	}
	notToken := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) }
	control := func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if name == "" || strings.ContainsFunc(name, notToken) {
			return fmt.Errorf("invalid header name %q", name)
		}
		if strings.ContainsFunc(strings.TrimSpace(headers[name]), control) {
			return fmt.Errorf("the value of header %s contains a control character", name)
		}
	}
	return nil
}

func duration(ms int64, fallback time.Duration) time.Duration {
	return cmp.Or(time.Duration(ms)*time.Millisecond, fallback)
}
