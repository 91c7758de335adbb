package admission

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
)

const (
	// A body that has sent provenBytes reserves memory for its declared length, but for at most aheadBytes more at a time.
	// Many concurrent uploads then complete one after another, instead of all waiting with a part of their bodies.
	provenBytes = 64 << 10
	aheadBytes  = 16 << 20
	// A compressed body reserves its largest expansion with gzip, up to the limit of the API's messages.
	maxExpansion     = 1032
	maxExpandedBytes = 16 << 20
)

// body reserves memory for a request body while the handler reads it.
type body struct {
	io.ReadCloser
	x      *exchange
	length int64       // declared, or -1
	open   atomic.Bool // it has not been read to its end

	compressed bool

	memory   Reservation
	retained int64 // bytes that the handler can still hold
	streamed bool  // the handler discards what it has processed
	limit    int64 // of the reservation, or 0
}

// isCompressed reports whether the handler may decompress the body of a request.
func isCompressed(h http.Header) bool {
	return slices.ContainsFunc([]string{"Content-Encoding", "Connect-Content-Encoding", "Grpc-Encoding"}, func(name string) bool {
		return h.Get(name) != "" && h.Get(name) != "identity"
	})
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	x := b.x
	if x.exempt.Load() {
		return b.ReadCloser.Read(p)
	}
	n, err := x.client.Read(b.ReadCloser, p)
	if errors.Is(err, io.EOF) {
		b.open.Store(false)
	}
	b.retained += int64(n)
	size, target, buffered := Copies*b.retained, Copies*(b.retained+b.retained/2), int64(0)
	if b.length > 0 && !b.streamed && (b.retained >= provenBytes || b.retained == b.length) {
		target = Copies * min(b.length, b.retained+aheadBytes)
	}
	if b.compressed {
		expanded := Copies * min(maxExpansion*b.retained, maxExpandedBytes)
		size, target = size+expanded, target+expanded
	}
	if b.limit > 0 {
		size, target = min(size, b.limit), min(target, b.limit)
	}
	if size <= b.memory.bytes {
		return n, err
	}
	if buffered = min(b.retained, provenBytes); x.http2 && b.open.Load() {
		buffered += requestWindow
	}
	if err := b.memory.resize(x, size, target, buffered); err != nil {
		return 0, x.reject(err)
	}
	return n, err
}

// ReleaseBody releases the memory for what has been read of a request body. A handler that processes a stream of messages
// calls it before it reads the next one.
func ReleaseBody(ctx context.Context) {
	if x := exchangeOf(ctx); x != nil {
		x.body.retained, x.body.streamed = 0, true
		x.body.memory.Release()
	}
}

// HoldBody declares that the handler holds at most the given size of a request body, and discards or forwards the rest.
func HoldBody(r *http.Request, size int64) {
	if x := exchangeOf(r.Context()); x != nil {
		x.body.limit = max(Copies*size, freeBytes)
	}
}

// response reserves memory for a response while the client reads it.
type response struct {
	http.ResponseWriter
	x       *exchange
	started atomic.Bool
}

// Unwrap lets http.ResponseController hijack the connection.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	if w.x.failure() == nil {
		w.started.Store(true)
		w.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	x := w.x
	if x.exempt.Load() {
		return w.ResponseWriter.Write(p)
	}
	if err := x.failure(); err != nil {
		return 0, err
	}
	if size := w.unreserved(len(p)); size > 0 {
		memory := Reservation{client: x.client}
		if err := memory.Cover(x, size); err != nil {
			return 0, x.reject(fmt.Errorf("the request was processed, but its response was discarded: %w", err))
		}
		defer memory.Release()
	}
	w.started.Store(true)
	return x.client.Write(w.ResponseWriter, p)
}

// unreserved returns the memory that a write of n bytes holds in addition to what the handler has reserved.
func (w *response) unreserved(n int) int64 {
	c, size := w.x.client, Copies*int64(n)
	if size <= freeBytes || c.ofCluster.Load() {
		return 0
	}
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	return size - c.used - c.over
}

// Flush implements http.Flusher.
func (w *response) Flush() { _ = w.FlushError() } // the next write fails too

// FlushError is the method that http.ResponseController prefers to Flush.
func (w *response) FlushError() error {
	if err := w.x.failure(); err != nil {
		return err
	}
	w.started.Store(true)
	c := w.x.client
	c.writing.Add(1)
	defer c.writing.Add(-1)
	return c.count(0, http.NewResponseController(w.ResponseWriter).Flush())
}
