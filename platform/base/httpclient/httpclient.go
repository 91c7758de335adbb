// Package httpclient creates the HTTP clients for servers that users name, such as webhooks, endpoints, catalogs and
// token servers. A client connects only through the dialer and the proxy that it receives, because they enforce the
// limits of a namespace, and it never follows a redirect.
package httpclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"
)

const (
	idleTimeout = time.Minute
	// defaultPingAfter is the default of Options.PingAfter, and the minimum of PingInterval.
	defaultPingAfter = 15 * time.Second
)

// Dial opens a connection.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Protocol selects the HTTP versions of a client.
type Protocol uint8

// The protocols.
const (
	// Negotiated uses HTTP/2 if a TLS server offers it, and otherwise HTTP/1.1.
	Negotiated Protocol = iota
	// HTTP1 uses only HTTP/1.1.
	HTTP1
	// HTTP2 uses only HTTP/2, with and without TLS.
	HTTP2
)

// Options configures a transport. A timeout of zero means no limit, unless the field has a default.
type Options struct {
	// Proxy selects the proxy of a request. If it is nil, no proxy is used, regardless of environment variables.
	Proxy func(*http.Request) (*url.URL, error)
	// TLS can be nil, which uses the system's CA certificates.
	TLS      *tls.Config
	Protocol Protocol

	// DialTimeout limits a connection attempt, which continues for other requests after its own has been canceled.
	DialTimeout time.Duration
	// HandshakeTimeout limits the TLS handshake, and HeaderTimeout the wait for the headers of a response.
	HandshakeTimeout, HeaderTimeout time.Duration

	// Requests share an HTTP/2 connection, so their timeouts do not close one whose peer has disappeared. The client
	// sends a ping after it has received nothing for PingAfter, and closes the connection if the response takes longer
	// than PingTimeout. Both default to 15 seconds. See PingInterval.
	PingAfter, PingTimeout time.Duration

	// MaxConnections and MaxIdleConnections are per server. The defaults are no limit and 2.
	MaxConnections, MaxIdleConnections int
	// MaxHeaderBytes limits the headers of a response. The default is that of net/http.
	MaxHeaderBytes int64
	// DisableKeepAlives closes each connection after one request, so that the client does not have to be closed.
	DisableKeepAlives bool
	// DisableCompression stops the client from requesting compressed responses.
	DisableCompression bool
}

// PingInterval returns the Options.PingAfter for requests with a timeout. Some servers, such as those of gRPC, close a
// connection that pings them repeatedly during a request, so a ping waits at least as long as a request.
func PingInterval(requestTimeout time.Duration) time.Duration {
	return max(defaultPingAfter, requestTimeout)
}

// New returns a client with its own transport. It makes no request.
func New(dial Dial, o Options) *http.Client { return WithoutRedirects(NewTransport(dial, o)) }

// WithoutRedirects returns a client that treats a redirect as a response. Following one could send credentials to
// another server, or reach a server that is not allowed.
func WithoutRedirects(t http.RoundTripper) *http.Client {
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// NewTransport returns the transport of New, for a caller that wraps it and then calls WithoutRedirects. If dial is nil,
// every request fails.
func NewTransport(dial Dial, o Options) *http.Transport {
	var protocols http.Protocols
	protocols.SetHTTP1(o.Protocol != HTTP2)
	protocols.SetHTTP2(o.Protocol != HTTP1)
	protocols.SetUnencryptedHTTP2(o.Protocol == HTTP2)
	return &http.Transport{
		DialContext:            dial.within(o.DialTimeout),
		Proxy:                  o.Proxy,
		TLSClientConfig:        o.TLS,
		Protocols:              &protocols,
		TLSHandshakeTimeout:    o.HandshakeTimeout,
		ResponseHeaderTimeout:  o.HeaderTimeout,
		IdleConnTimeout:        idleTimeout,
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: cmp.Or(o.PingAfter, defaultPingAfter), PingTimeout: o.PingTimeout},
		MaxConnsPerHost:        o.MaxConnections,
		MaxIdleConnsPerHost:    o.MaxIdleConnections,
		MaxResponseHeaderBytes: o.MaxHeaderBytes,
		DisableKeepAlives:      o.DisableKeepAlives,
		DisableCompression:     o.DisableCompression,
	}
}

var errNoDialer = errors.New("network access is not available in this execution mode")

// within adds a timeout to d. It never returns nil, which net/http would replace with an unrestricted dialer.
func (d Dial) within(timeout time.Duration) Dial {
	if d == nil {
		return func(context.Context, string, string) (net.Conn, error) { return nil, errNoDialer }
	}
	if timeout == 0 {
		return d
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn, err := d(ctx, network, address)
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf("cannot connect to %s: timed out after %s", address, timeout)
		}
		return conn, err
	}
}
