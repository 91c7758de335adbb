package admission

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// minConnectionAge is how long a new connection has for sending its credentials, even if the port is full.
const minConnectionAge = time.Second

// connections limits the connections of an HTTP port. To make room, it closes a connection without an authenticated request.
// Since authenticated requests have fewer slots than the port has connections, there always is one.
type connections struct {
	max, maxStrangers int

	mu        sync.Mutex // guards what follows, and the connections
	open      map[net.Conn]*connection
	strangers list.List // of *connection that never carried an authenticated request, oldest first
	idle      list.List // of other *connection without such a request, least recently used first
}

type connection struct {
	conn     net.Conn // below TLS, whose Close can block
	opened   time.Time
	requests int  // authenticated, and in progress
	retained bool // it belongs to the cluster, or is no longer counted
	list     *list.List
	element  *list.Element
}

type connectionKey struct{}

func (c *connection) moveTo(l *list.List) {
	if c.list != nil {
		c.list.Remove(c.element)
	}
	if c.list = l; l != nil {
		c.element = l.PushBack(c)
	}
}

// accept is the server's ConnContext hook. While it waits, further connections stay in the listener's backlog.
func (s *connections) accept(ctx context.Context, conn net.Conn) context.Context {
	for wait := s.makeRoom(); wait > 0; wait = s.makeRoom() {
		time.Sleep(min(wait, minConnectionAge/100))
	}
	c := &connection{conn: conn, opened: time.Now()}
	if secure, ok := conn.(*tls.Conn); ok {
		c.conn = secure.NetConn()
	}
	LimitSendBuffer(c.conn)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[conn] = c
	c.moveTo(&s.strangers)
	return context.WithValue(ctx, connectionKey{}, c)
}

// makeRoom closes a connection if the port is full, or returns the time after which that is possible.
func (s *connections) makeRoom() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.open) < s.max && s.strangers.Len() < s.maxStrangers {
		return 0
	}
	victim, wait := s.strangers.Front(), time.Duration(0)
	if victim != nil {
		wait = minConnectionAge - time.Since(victim.Value.(*connection).opened)
	}
	if (victim == nil || wait > 0) && s.strangers.Len() < s.maxStrangers && s.idle.Len() > 0 {
		victim, wait = s.idle.Front(), 0
	}
	if victim != nil && wait <= 0 {
		c := victim.Value.(*connection)
		c.retained = true
		c.moveTo(nil)
		_ = c.conn.Close() // fails only if it is closed already
	}
	return wait
}

// track is the server's ConnState hook.
func (s *connections) track(conn net.Conn, state http.ConnState) {
	if state != http.StateClosed && state != http.StateHijacked {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.open[conn]; c != nil {
		c.retained = true
		c.moveTo(nil)
		delete(s.open, conn)
	}
}

// use counts an authenticated request that starts or ends.
func (s *connections) use(c *connection, delta int, ofCluster bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.requests, c.retained = c.requests+delta, c.retained || ofCluster
	if c.requests > 0 || c.retained {
		c.moveTo(nil)
	} else {
		c.moveTo(&s.idle)
	}
}
