package pgwire

import "io"

// readAheadBytes is the size of one background read.
const readAheadBytes = 4096

// readAhead reads a client's connection. While a query runs, it can read in the background, which is the only way to notice
// that the client has left. Other reads are direct, because handing each message to another goroutine would cost more than
// a lookup. Only one goroutine may call its methods.
type readAhead struct {
	conn io.Reader
	left func() // called when a background read fails

	pending chan struct{} // closed when the background read has set rest and err; nil if there is none
	rest    []byte
	err     error
}

// watch starts a background read, unless its data could not be stored.
func (r *readAhead) watch() {
	if r.pending != nil || len(r.rest) > 0 || r.err != nil {
		return
	}
	done := make(chan struct{})
	r.pending = done
	go func() {
		defer close(done)
		buffer := make([]byte, readAheadBytes)
		n, err := r.conn.Read(buffer)
		if r.rest, r.err = buffer[:n], err; err != nil {
			r.left()
		}
	}()
}

// wait waits for the background read, if there is one.
func (r *readAhead) wait() {
	if r.pending != nil {
		<-r.pending
		r.pending = nil
	}
}

func (r *readAhead) Read(p []byte) (int, error) {
	r.wait()
	switch {
	case len(r.rest) > 0:
		n := copy(p, r.rest)
		r.rest = r.rest[n:]
		return n, nil
	case r.err != nil:
		return 0, r.err
	}
	return r.conn.Read(p)
}
