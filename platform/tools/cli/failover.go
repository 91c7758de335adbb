package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
)

// parseServers splits the value of --server into base URLs.
func parseServers(list string) ([]*url.URL, error) {
	var servers []*url.URL
	for address := range strings.SplitSeq(list, ",") {
		base := strings.TrimSpace(address)
		if !strings.Contains(base, "://") {
			base = "http://" + base
		}
		u, err := url.Parse(strings.TrimSuffix(base, "/"))
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, usageError(fmt.Errorf("invalid server URL %q", address), "use a URL such as %s", DefaultServer)
		}
		if len(servers) > 0 && (u.Scheme != servers[0].Scheme || u.Path != servers[0].Path) {
			return nil, usageError(fmt.Errorf("server URLs %s and %s differ in scheme or path", servers[0], u), "specify URLs that differ only in host and port")
		}
		servers = append(servers, u)
	}
	return servers, nil
}

// failover sends each request to the first server that accepts a connection, starting with the
// server that was used last. It never repeats a request that a server may have received.
type failover struct {
	servers []*url.URL
	current atomic.Int64 // index into servers
	next    http.RoundTripper
}

// server returns the server that accepted the latest connection.
func (f *failover) server() *url.URL { return f.servers[f.current.Load()] }

// String returns all server URLs.
func (f *failover) String() string {
	urls := make([]string, len(f.servers))
	for i, u := range f.servers {
		urls[i] = u.String()
	}
	return strings.Join(urls, ", ")
}

// RoundTrip implements http.RoundTripper.
func (f *failover) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != f.servers[0].Host { // a redirect
		return f.next.RoundTrip(r)
	}
	for i, left := f.current.Load(), len(f.servers)-1; ; i, left = (i+1)%int64(len(f.servers)), left-1 {
		var connected atomic.Bool
		attempt := r.Clone(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}))
		attempt.URL.Host, attempt.Host = f.servers[i].Host, ""
		body := &reusableBody{ReadCloser: r.Body}
		if r.Body != nil && r.Body != http.NoBody {
			attempt.Body = body
		}
		response, err := f.next.RoundTrip(attempt)
		if !notReached(err) && (connected.Load() || !os.IsTimeout(err)) { // a starting server does not answer the TLS handshake
			f.current.Store(i)
		} else if left > 0 && r.Context().Err() == nil && !body.read.Load() {
			continue
		}
		body.release()
		return response, err
	}
}

// reusableBody postpones Close until the body is read or released. A transport closes the
// request body even if it fails to connect, which would prevent another attempt.
type reusableBody struct {
	io.ReadCloser
	read, released, closed atomic.Bool
}

// Read implements io.Reader.
func (b *reusableBody) Read(p []byte) (int, error) {
	b.read.Store(true)
	return b.ReadCloser.Read(p)
}

// Close implements io.Closer.
func (b *reusableBody) Close() error {
	b.closed.Store(true)
	if b.read.Load() || b.released.Load() {
		return b.flush()
	}
	return nil
}

// release reports that no further attempt needs the body.
func (b *reusableBody) release() {
	b.released.Store(true)
	_ = b.flush() // the outcome of the request is already known
}

// flush performs a pending Close.
func (b *reusableBody) flush() error {
	if b.closed.Swap(false) {
		return b.ReadCloser.Close()
	}
	return nil
}
