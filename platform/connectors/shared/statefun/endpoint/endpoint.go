// Package endpoint calls a server of functions over HTTP as StateFun does:
// requests by POST, again after failures that may pass, within the budget of a
// call. It must not know what a request says, nor how messages are kept.
package endpoint

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/httpclient"
)

// Defaults and limits.
const (
	DefaultCallTimeout    = time.Minute
	DefaultAttemptTimeout = 10 * time.Second // of each part of an attempt
	MaxCallTimeout        = time.Hour
	FirstBackoff          = 10 * time.Millisecond // doubles
	MaxBackoff            = 10 * time.Second
	// A server that has taken nothing of many attempts in a row, whoever's they were, is
	// not asked again so soon: of each call it would get half a dozen in the first second,
	// and the calls of others share the processors and the network with them.
	manyFailures       = 32
	backoffAfterMany   = 500 * time.Millisecond
	backoffAfterManyOf = 8        // but no more than this part of a call's time
	MaxReplyBytes      = 33 << 20 // 32 MiB of values, and their names
	MaxConnections     = 256      // to one server
	maxTrustedBytes    = 1 << 20  // of an answer's own word for its length, as memory taken before it is there
	maxHeaderBytes     = 64 << 10
)

// Config is an endpoint as a module's file describes it.
type Config struct {
	// URL of the functions; {function.name} stands for a function's name. The schemes
	// are http, https, http+unix and https+unix: of the last two the path is that of a
	// socket, up to ".sock" or another file's end, and then that of the request.
	URL           string `json:"url"`
	CallTimeoutMs int64  `json:"call_timeout_ms,omitempty"` // of a call with all its attempts
	// How long one attempt may stand still: before it is connected, while it sends,
	// and while it waits for the next bytes of the answer, the first ones too.
	ConnectMs      int64 `json:"connect_timeout_ms,omitempty"`
	WriteMs        int64 `json:"write_timeout_ms,omitempty"`
	ReadMs         int64 `json:"read_timeout_ms,omitempty"`
	MaxConnections int   `json:"max_connections,omitempty"`
	// Files of the TLS client, read when the endpoint is opened. CA empty: the system's.
	CAFile     string `json:"ca_file,omitempty"`
	CertFile   string `json:"cert_file,omitempty"`
	KeyFile    string `json:"key_file,omitempty"`
	ServerName string `json:"server_name,omitempty"`
	Insecure   bool   `json:"insecure_skip_verify,omitempty"` // whoever answers is believed
	H2C        bool   `json:"h2c,omitempty"`                  // HTTP/2 without TLS, known beforehand
	GRPC       bool   `json:"grpc,omitempty"`                 // call the service in wire/remote_function.proto
	// Named replaces the URL and the connection settings.
	Named *Named `json:"named,omitempty"`
}

// ErrConfig is wrapped by every refusal of a configuration.
var ErrConfig = errors.New("invalid endpoint")

// Endpoint makes calls. Any number of goroutines may.
type Endpoint struct {
	url    template
	grpc   bool
	client *http.Client
	call   time.Duration
	write  time.Duration
	read   time.Duration

	// Failed, if it is set before the first call, is told of each attempt after which
	// another one is made. Any goroutine may call it.
	Failed func(function string, e *Error)

	failures atomic.Int64 // attempts in a row, of all calls, that may succeed another time
}

// Check checks what can be checked without reading files.
func (c Config) Check() error {
	if err := c.checkGRPC(); err != nil {
		return err
	}
	if c.Named != nil {
		return c.Named.check()
	}
	if err := c.checkTLS(); err != nil {
		return err
	}
	c.CAFile, c.CertFile, c.KeyFile = "", "", ""
	_, err := New(c)
	return err
}

// New checks a configuration, and reads its files.
func New(c Config) (*Endpoint, error) { return NewThrough(c, new(net.Dialer).DialContext) }

// NewThrough is like New, but opens its connections with through.
func NewThrough(c Config, through httpclient.Dial) (*Endpoint, error) {
	url, err := parse(c.URL)
	if err != nil {
		return nil, fmt.Errorf("%w: url %q: %w", ErrConfig, c.URL, err)
	}
	tlsConfig, err := c.tls()
	if err != nil {
		return nil, err
	}
	connect, read := limit(c.ConnectMs, DefaultAttemptTimeout), limit(c.ReadMs, DefaultAttemptTimeout)
	connections := c.MaxConnections
	if connections <= 0 {
		connections = MaxConnections
	}
	options := httpclient.Options{
		TLS: tlsConfig, DialTimeout: connect, HandshakeTimeout: connect, DisableCompression: true,
		MaxConnections: connections, MaxIdleConnections: connections, MaxHeaderBytes: maxHeaderBytes,
		// A gRPC server closes a connection that pings it repeatedly during a call, so a ping waits as long as a call.
		PingAfter: read, PingTimeout: read,
	}
	if c.H2C || c.GRPC {
		options.Protocol = httpclient.HTTP2
	}
	dial := through
	if url.socket != "" && through != nil {
		dial = func(ctx context.Context, _, _ string) (net.Conn, error) { return through(ctx, "unix", url.socket) }
	}
	return newEndpoint(c, url, httpclient.NewTransport(dial, options)), nil
}

func newEndpoint(c Config, url template, t http.RoundTripper) *Endpoint {
	return &Endpoint{
		url: url, call: limit(c.CallTimeoutMs, DefaultCallTimeout), write: limit(c.WriteMs, DefaultAttemptTimeout), read: limit(c.ReadMs, DefaultAttemptTimeout),
		client: httpclient.WithoutRedirects(t), grpc: c.GRPC,
	}
}

func limit(ms int64, otherwise time.Duration) time.Duration {
	if ms <= 0 {
		return otherwise
	}
	return time.Duration(min(ms, MaxCallTimeout.Milliseconds())) * time.Millisecond
}

// checkTLS refuses options that would have no effect, or half of one.
func (c *Config) checkTLS() error {
	if (c.CertFile == "") != (c.KeyFile == "") {
		return fmt.Errorf("%w: cert_file and key_file must be set together", ErrConfig)
	}
	if c.Insecure && (c.CAFile != "" || c.ServerName != "") {
		return fmt.Errorf("%w: insecure_skip_verify cannot be combined with ca_file or server_name", ErrConfig)
	}
	url, err := parse(c.URL)
	if err == nil && !url.tls && (c.CAFile != "" || c.CertFile != "" || c.ServerName != "" || c.Insecure) {
		return fmt.Errorf("%w: url %q does not use TLS, but TLS options are set: use https, or remove the options", ErrConfig, c.URL)
	}
	return nil
}

func (c *Config) tls() (*tls.Config, error) {
	if err := c.checkTLS(); err != nil {
		return nil, err
	}
	t := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.ServerName, InsecureSkipVerify: c.Insecure}
	if c.CAFile != "" {
		pem, err := os.ReadFile(atHome(c.CAFile))
		if err != nil {
			return nil, fmt.Errorf("%w: ca_file: %w", ErrConfig, err)
		}
		if t.RootCAs = x509.NewCertPool(); !t.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%w: ca_file %s contains no certificate", ErrConfig, c.CAFile)
		}
	}
	if c.CertFile != "" {
		cert, err := tls.LoadX509KeyPair(atHome(c.CertFile), atHome(c.KeyFile))
		if err != nil {
			return nil, fmt.Errorf("%w: cert_file: %w", ErrConfig, err)
		}
		t.Certificates = []tls.Certificate{cert}
	}
	return t, nil
}

// Files returns the paths of the files that New reads.
func (c Config) Files() (paths []string) {
	for _, path := range []string{c.CAFile, c.CertFile, c.KeyFile} {
		if path != "" {
			paths = append(paths, atHome(path))
		}
	}
	return paths
}

// atHome gives the path of a file below the home of whoever runs the process.
func atHome(path string) string {
	if below, ok := strings.CutPrefix(path, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, below)
		}
	}
	return path
}

// Close gives connections up.
func (e *Endpoint) Close() { e.client.CloseIdleConnections() }
