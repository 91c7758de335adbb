// Package pgwire serves views and topics as read-only tables over the PostgreSQL wire protocol. It
// does not execute queries or store tokens itself.
package pgwire

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/query"
)

// Limits.
const (
	// MaxConnections is the maximum number of sessions per namespace.
	MaxConnections = 100
	// MaxMessageBytes is the maximum size of a client's message.
	MaxMessageBytes = 2 << 20
	// MaxPrepared bounds the prepared statements of a connection, and its portals.
	MaxPrepared = 1000

	startLimit = 10 * time.Second // from connecting until authentication completes
	slowLimit  = time.Minute      // a query whose client fetches no rows for this long is canceled
	flushBytes = 64 << 10
)

// Queries executes SQL queries.
type Queries interface {
	RunStatement(ctx context.Context, s *query.Statement, send func(*weirv1.RunQueryResponse) error) error
	// PrepareParsedLookup returns nil unless the query can be a lookup by key.
	PrepareParsedLookup(p *syntax.Parsed) query.Lookup
	DescribeStatement(ctx context.Context, s *query.Statement) ([]*weirv1.QueryColumn, error)
	Tables(ctx context.Context, namespace string) []string
	Relations(ctx context.Context, namespace string) []query.Relation
	// ViewQueries returns only what the principal of ctx may see.
	ViewQueries(ctx context.Context, namespace, kind string) (map[string]string, error)
	Columns(ctx context.Context, namespace, table string) ([]*weirv1.QueryColumn, error)
}

// Gate authenticates tokens.
type Gate interface {
	// Enter returns the principal of a token if it may query the namespace.
	Enter(token, address, namespace string) (auth.Principal, error)
	// Still returns an error if the principal's token is no longer valid.
	Still(auth.Principal) error
}

// Options configures a server.
type Options struct {
	// TLS protects tokens in transit. It is nil if the port is reachable only from this machine, or if a proxy terminates TLS.
	TLS  *tls.Config
	Gate Gate // nil disables authentication
	// IsOwner reports whether a connection has full access without a token. It can be nil.
	IsOwner func(net.Conn) bool
	Queries Queries
	// Define authorizes, runs and audits the definitions of a client at an address. If it is nil, the port only runs queries.
	Define func(ctx context.Context, address, token string, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error)
	// Namespace reports whether a namespace exists. Clients specify it as their database.
	Namespace func(name string) bool
	// Clients limits the connections and their memory, together with those of other ports.
	Clients *admission.Pool
	Version string
	Log     *slog.Logger
}

// Server accepts PostgreSQL clients on a listener.
type Server struct {
	options  Options
	listener net.Listener
	ctx      context.Context //nolint:containedctx // ends with the server
	stop     context.CancelFunc
	tasks    sync.WaitGroup

	mu       sync.Mutex // guards what follows
	sessions map[uint32]*session
	groups   map[group]int // the number of sessions
	last     uint32
}

// Serve starts to accept clients. Close also closes the listener.
func Serve(l net.Listener, o Options) *Server {
	s := &Server{options: o, listener: l, sessions: map[uint32]*session{}, groups: map[group]int{}}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.tasks.Go(s.accept)
	return s
}

// Address returns the listen address.
func (s *Server) Address() net.Addr { return s.listener.Addr() }

// Close closes all connections and waits for them to finish.
func (s *Server) Close() error {
	s.stop()
	err := s.listener.Close()
	s.tasks.Wait()
	return err
}

// acceptRetry delays the next attempt after the listener has failed.
var acceptRetry = backoff.Policy{Initial: 100 * time.Millisecond, Max: time.Second}

func (s *Server) accept() {
	retry := acceptRetry.Start()
	for {
		conn, err := s.listener.Accept()
		switch {
		case err == nil:
			retry.Reset()
			s.tasks.Go(func() { s.handle(conn) })
		case errors.Is(err, net.ErrClosed) || s.ctx.Err() != nil:
			return
		default: // such as too many open files, which can be temporary
			s.options.Log.Warn("failed to accept a client connection", "error", err)
			if !retry.Wait(s.ctx) {
				return
			}
		}
	}
}

func (s *Server) handle(conn net.Conn) {
	defer func() { _ = conn.Close() }() // fails only if the client has disconnected
	defer func() {
		if value := recover(); value != nil {
			s.options.Log.Error("closed a client connection after an internal error", "remote", conn.RemoteAddr().String(), "error", panics.New(value))
		}
	}()
	stop := context.AfterFunc(s.ctx, func() { _ = conn.Close() })
	defer stop()
	_ = conn.SetDeadline(time.Now().Add(startLimit)) // reading fails if this does
	admission.LimitSendBuffer(conn)
	client := s.options.Clients.Enter(peer{conn})
	defer client.Leave()
	c, err := s.negotiate(conn, client)
	if err != nil || c == nil {
		s.ended(conn, err)
		return
	}
	defer c.close()
	if err := c.login(); err != nil {
		s.ended(conn, err)
		return
	}
	_ = conn.SetDeadline(time.Time{})
	s.ended(conn, c.serve())
}

func (s *Server) ended(conn net.Conn, err error) {
	if err != nil {
		s.options.Log.Debug("client connection closed", "remote", conn.RemoteAddr().String(), "error", err)
	}
}

// register assigns a session the ID and the secret with which its queries are canceled.
func (s *Server) register(c *session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.groups[c.group()] >= MaxConnections {
		return false
	}
	s.groups[c.group()]++
	for taken := true; taken || s.last == 0; _, taken = s.sessions[s.last] {
		s.last++
	}
	c.id, c.secret = s.last, make([]byte, 4)
	rand.Read(c.secret) // never fails
	s.sessions[c.id] = c
	return true
}

func (s *Server) forget(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions[c.id] != c {
		return
	}
	delete(s.sessions, c.id)
	if s.groups[c.group()]--; s.groups[c.group()] == 0 {
		delete(s.groups, c.group())
	}
}

// cancel cancels a session's current query if the secret matches.
func (s *Server) cancel(id uint32, secret []byte) {
	s.mu.Lock()
	c := s.sessions[id]
	s.mu.Unlock()
	if c != nil && subtle.ConstantTimeCompare(c.secret, secret) == 1 {
		c.interrupt(errCancelled)
	}
}

var errCancelled = errors.New("canceling statement due to user request")

// The request codes that a client can send instead of a startup message.
const (
	wantsTLS = 80877103
	wantsGSS = 80877104
)

func beginsWith(head []byte) uint32 { return binary.BigEndian.Uint32(head[4:]) }
