package server

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// freshLimit is how long a server that ends waits for the first call of connections that
// had none. Clients open more than they need; net/http would wait five seconds for each.
const freshLimit = 300 * time.Millisecond

// fresh are connections that have not brought a call yet.
type fresh struct {
	mu    sync.Mutex
	conns map[net.Conn]struct{}
}

// note is a server's hook for the states of its connections.
func (f *fresh) note(c net.Conn, state http.ConnState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if state != http.StateNew {
		delete(f.conns, c)
		return
	}
	if f.conns == nil {
		f.conns = map[net.Conn]struct{}{}
	}
	f.conns[c] = struct{}{}
}

func (f *fresh) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for c := range f.conns {
		_ = c.Close() // nothing was said on it
	}
}
