package server

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/upgrade"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

// Limits of what this process asks of controllers.
const (
	idleConnections = 4
	pingAfter       = 2 * time.Second // of silence on a connection that many calls share
	pongLimit       = 4 * time.Second // for the answer to that; a process that is so busy has lost its lease
)

// openTrust prepares the connections to other processes. A single controller connects only to its workers.
func (n *node) openTrust() (err error) {
	files := tlsfiles.Files{Cert: n.options.TLS.Cert, Key: n.options.TLS.Key, CA: cmp.Or(n.options.Trust, n.options.TLS.CA)}
	if n.options.soleController() && !files.Any() {
		return nil
	}
	if n.trust, err = tlsfiles.Open(files, n.options.Log.With("part", "tls")); err != nil {
		return err
	}
	urls := n.controllerURLs()
	hosts := make([]string, len(urls))
	for i, u := range urls {
		hosts[i] = hostOf(u)
	}
	n.trust.SetClusterNames(hosts...)
	return nil
}

// controllerURLs returns the controllers that this process contacts first.
func (n *node) controllerURLs() []string {
	if n.options.has(RoleController) {
		return []string{n.advertised()}
	}
	urls := slices.Clone(n.options.Join)
	for i, u := range urls {
		if !strings.Contains(u, "://") {
			urls[i] = "http://" + u
		}
	}
	return urls
}

// hostOf returns the host name or IP address in a URL, or an empty string if the URL is invalid.
func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// bracketIPv6 adds the brackets that HOST:PORT lacks if a template has inserted an IPv6 address as the host.
func bracketIPv6(address string) string {
	if i := strings.LastIndexByte(address, ':'); i > 0 && net.ParseIP(address[:i]) != nil {
		return net.JoinHostPort(address[:i], address[i+1:])
	}
	return address
}

// transport calls other processes of the cluster, one call at a time on a connection.
func (n *node) transport() *http.Transport {
	var speaks http.Protocols
	speaks.SetHTTP1(true)
	return n.speaking(speaks)
}

// passing is the transport by which calls of others are passed on: gRPC needs trailers,
// streams need both ways. Many calls share a connection, so none of them ends one whose
// other end went away without a word.
func (n *node) passing() rpc.Forwarder {
	var speaks http.Protocols
	speaks.SetHTTP2(true)
	speaks.SetUnencryptedHTTP2(true)
	t := n.speaking(speaks)
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pongLimit, MaxReceiveBufferPerStream: admission.ResponseWindow}
	return rpc.Forwarder{Next: t}
}

func (n *node) speaking(speaks http.Protocols) *http.Transport {
	t := n.trust.Transport(&net.Dialer{Timeout: upgrade.DialLimit}, speaks)
	t.MaxIdleConnsPerHost = idleConnections
	return t
}

// advertised is the URL where other processes reach this one.
func (n *node) advertised() string {
	if n.tls != nil {
		return "https://" + n.address()
	}
	return "http://" + n.address()
}

// toWorkers makes a client of other processes' ports; its connections are the caller's to close.
func (n *node) toWorkers() *http.Client {
	if n.trust == nil {
		return &http.Client{Transport: &http.Transport{}}
	}
	return &http.Client{Transport: n.transport()}
}
