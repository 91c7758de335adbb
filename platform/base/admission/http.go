package admission

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// requestWindow is how much of an HTTP/2 request body a server buffers before the handler reads it.
	requestWindow = 256 << 10
	// ResponseWindow is the same for a response that a process forwards.
	ResponseWindow = 64 << 10
	// maxStreams limits the concurrent requests of an HTTP/2 connection.
	maxStreams = 250
	// frameBytes is the default size of an HTTP/2 frame. Each connection keeps a buffer for its largest one.
	frameBytes = 16 << 10
	// drainTimeout is how long the server waits for the rest of a body that the handler did not read.
	drainTimeout = 5 * time.Second
)

// Protect applies the pool to every connection and request of a server whose handler is set. A request counts as
// unauthenticated until its handler calls Admit. If the pool ends a request before its response has started, reject
// writes the response instead of the handler.
func (p *Pool) Protect(s *http.Server, reject func(http.ResponseWriter, *http.Request, error)) {
	conns := &connections{max: p.slots + p.maxStrangers(), maxStrangers: p.maxStrangers(), open: map[net.Conn]*connection{}}
	next, connContext, connState := s.Handler, s.ConnContext, s.ConnState
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if connContext != nil {
			ctx = connContext(ctx, conn)
		}
		return conns.accept(ctx, conn)
	}
	s.ConnState = func(conn net.Conn, state http.ConnState) {
		if conns.track(conn, state); connState != nil {
			connState(conn, state)
		}
	}
	s.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams: maxStreams, MaxReadFrameSize: frameBytes, MaxReceiveBufferPerStream: requestWindow,
		// A gateway forwards the requests of all namespaces over one connection, so none may use up its window.
		MaxReceiveBufferPerConnection: maxStreams * requestWindow,
	}
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{Context: r.Context(), conns: conns, conn: r.Context().Value(connectionKey{}).(*connection), http2: r.ProtoMajor == 2}
		x.response = response{x: x, ResponseWriter: w}
		x.client = p.Enter(x)
		x.headers.client = x.client
		defer x.leave()
		r = r.WithContext(x)
		if r.ContentLength != 0 {
			x.body = body{x: x, ReadCloser: r.Body, length: r.ContentLength, compressed: isCompressed(r.Header), memory: Reservation{client: x.client}}
			x.body.open.Store(true)
			r.Body = &x.body
		}
		next.ServeHTTP(&x.response, r)
		x.finish(r, reject)
	})
}

// exchange is an HTTP request with its response. It is also the context of the request.
type exchange struct {
	context.Context
	client   *Client
	conns    *connections
	conn     *connection
	http2    bool
	body     body
	response response

	headers  Reservation
	admitted bool // the connection counts the request as authenticated
	exempt   atomic.Bool
	rejected atomic.Pointer[error] // the body or the response did not fit
}

type exchangeKey struct{}

// Value implements context.Context.
func (x *exchange) Value(key any) any {
	switch key.(type) {
	case exchangeKey:
		return x
	case contextKey:
		return x.client
	}
	return x.Context.Value(key)
}

func exchangeOf(ctx context.Context) *exchange {
	x, _ := ctx.Value(exchangeKey{}).(*exchange)
	return x
}

// Admit assigns a request to a tenant, and reserves memory for its headers. If it returns an error, the handler must
// return, and need not respond.
func Admit(r *http.Request, t Tenant) error {
	x := exchangeOf(r.Context())
	if x == nil {
		return nil
	}
	if err := x.client.Assign(t); err != nil {
		return x.reject(err)
	}
	if t != Unauthenticated && !x.admitted {
		x.admitted = true
		x.conns.use(x.conn, 1, t == Cluster)
	}
	return x.reject(x.headers.Cover(x, headerBytes(r)))
}

// headerBytes estimates the memory for the URL and the headers of a request, in their raw and parsed forms.
func headerBytes(r *http.Request) int64 {
	const entryBytes = 64
	size := Copies * len(r.RequestURI)
	for name, values := range r.Header {
		for _, value := range values {
			size += entryBytes + len(name) + len(value)
		}
	}
	return int64(size)
}

// Exempt admits a transfer between the processes of the cluster, which is streamed and has its own timeouts.
func Exempt(r *http.Request) {
	if x := exchangeOf(r.Context()); x != nil && Admit(r, Cluster) == nil {
		x.exempt.Store(true)
	}
}

// reject records an error, which can be nil, that replaces the handler's response.
func (x *exchange) reject(err error) error {
	if err != nil {
		cause := err
		x.rejected.CompareAndSwap(nil, &cause)
	}
	return err
}

func (x *exchange) failure() error {
	if err := x.rejected.Load(); err != nil {
		return *err
	}
	return x.client.Err()
}

// Interrupt implements Peer. The server then cancels the context of an idle subscription.
func (x *exchange) Interrupt(keepWriting bool) {
	control, past := http.NewResponseController(x.response.ResponseWriter), time.Unix(1, 0)
	_ = control.SetReadDeadline(past) // fails only if the connection is closed
	// With HTTP/2, only the write deadline cancels a handler that is not reading.
	if !keepWriting || x.http2 && x.response.started.Load() {
		_ = control.SetWriteDeadline(past)
	}
}

// Disconnect implements Peer.
func (x *exchange) Disconnect() { _ = x.conn.conn.Close() }

// finish responds to a request that has failed, and limits the time for what the server transfers after the handler.
func (x *exchange) finish(r *http.Request, reject func(http.ResponseWriter, *http.Request, error)) {
	x.client.detach()
	if x.exempt.Load() {
		return
	}
	w, err := x.response.ResponseWriter, x.failure()
	if err != nil && x.response.started.Load() {
		panic(http.ErrAbortHandler) // so that the client cannot mistake the response for a complete one
	}
	control := http.NewResponseController(w)
	if !x.http2 && x.body.open.Load() && x.client.Err() == nil {
		_ = control.SetReadDeadline(time.Now().Add(drainTimeout))
	}
	_ = control.SetWriteDeadline(time.Now().Add(StallTimeout))
	if err == nil {
		return
	}
	for name := range w.Header() {
		if name != "Vary" && !strings.HasPrefix(name, "Access-Control-") {
			delete(w.Header(), name)
		}
	}
	if !x.http2 {
		w.Header().Set("Connection", "close")
	}
	reject(w, r, err)
}

func (x *exchange) leave() {
	x.client.Leave()
	if x.admitted {
		x.conns.use(x.conn, -1, false)
	}
}
