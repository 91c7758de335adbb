package pgwire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// session is a client's connection.
type session struct {
	server  *Server
	conn    net.Conn
	secure  bool // the connection uses TLS
	backend *pgproto3.Backend
	ctx     context.Context //nolint:containedctx // ends with the connection
	leave   context.CancelFunc
	reader  *readAhead

	messages      *messageReader
	retained      admission.Reservation // for prepared statements and portals
	retainedBytes int

	id              uint32
	secret          []byte
	user, namespace string
	principal       auth.Principal
	token           string // for forwarding definitions to the leader
	settings        settings
	initial         settings // after the startup message, which RESET restores
	// What COMMIT and ROLLBACK restore; nil outside a transaction.
	onCommit, onRollback settings
	savepoints           []savepoint     // newest first
	transaction          byte            // the status in ReadyForQuery
	snapshot             *query.Snapshot // nil unless the transaction's isolation level requires one
	types                *pgtype.Map
	prepared             map[string]*prepared
	portals              map[string]*portal
	location             *time.Location // see zone
	unsent               int            // bytes that wait for a flush
	unanswered           int            // messages since the last flush

	mu      sync.Mutex // guards current
	current context.CancelCauseFunc
}

// negotiate determines whether the client requests TLS. It returns no session if the client connected only to cancel
// the query of another connection.
func (s *Server) negotiate(conn net.Conn, client *admission.Client) (*session, error) {
	c := &session{server: s, conn: conn, transaction: idle, settings: defaults(s.options.Version), types: pgtype.NewMap(), prepared: map[string]*prepared{}, portals: map[string]*portal{}}
	head := make([]byte, 8)
	for range 3 { // TLS request, GSS request, startup message
		// Do not read ahead: bytes that a client sends before the TLS handshake must not become part of the TLS session.
		if _, err := io.ReadFull(c.conn, head); err != nil {
			return nil, err
		}
		switch begins := beginsWith(head); {
		case begins == wantsTLS && s.options.TLS != nil && !c.secure:
			if _, err := c.conn.Write([]byte{'S'}); err != nil {
				return nil, err
			}
			secure := tls.Server(c.conn, s.options.TLS)
			if err := secure.HandshakeContext(s.ctx); err != nil {
				return nil, err
			}
			c.conn, c.secure = secure, true
			continue
		case begins == wantsTLS || begins == wantsGSS:
			if _, err := c.conn.Write([]byte{'N'}); err != nil {
				return nil, err
			}
			continue
		}
		c.ctx, c.leave = context.WithCancel(admission.NewContext(s.ctx, client))
		c.reader = &readAhead{conn: c.conn, left: c.leave, rest: head}
		c.messages, c.retained = &messageReader{ctx: c.ctx, from: c.reader, client: client, memory: admission.Reserve(c.ctx), filled: 1}, admission.Reserve(c.ctx)
		c.backend = pgproto3.NewBackend(c.messages, clientWriter{c.conn, client})
		c.limitMessages(maxLoginBytes)
		return c.begin()
	}
	return nil, errors.New("the client sent too many encryption requests")
}

func (c *session) begin() (*session, error) {
	m, err := c.backend.ReceiveStartupMessage()
	if err != nil {
		c.close()
		return nil, err
	}
	switch m := m.(type) {
	case *pgproto3.CancelRequest:
		c.server.cancel(m.ProcessID, m.SecretKey)
	case *pgproto3.StartupMessage:
		c.user, c.namespace = m.Parameters["user"], m.Parameters["database"]
		for _, option := range strings.Fields(m.Parameters["options"]) { // -c name=value
			if name, value, ok := strings.Cut(strings.TrimPrefix(option, "--"), "="); ok {
				m.Parameters[name] = value
			}
		}
		for name, value := range m.Parameters {
			if name != "user" && name != "database" && !strings.HasPrefix(name, "_pq_.") && name != "options" {
				_ = c.settings.set(name, value) // unsupported settings have no effect
			}
		}
		c.initial = maps.Clone(c.settings)
		return c, nil
	}
	c.close()
	return nil, nil
}

func (c *session) close() {
	c.leave()
	_ = c.conn.Close() // unblocks pending reads and writes
	c.reader.wait()
	for _, p := range c.portals {
		p.close()
	}
	c.server.forget(c)
}

// login requests a token if authentication is enabled, and completes the startup.
func (c *session) login() error {
	o := &c.server.options
	implied := c.namespace == "" || c.namespace == c.user || c.namespace == "postgres" // client defaults
	if !o.Namespace(c.namespace) {
		if !implied {
			return c.fatal(&refusal{code: noDatabase, text: fmt.Sprintf("database %q does not exist", c.namespace), hint: "use a namespace as the database name; the default namespace is " + catalog.DefaultNamespace})
		}
		c.namespace = catalog.DefaultNamespace
	}
	c.principal = auth.Anyone
	if o.Gate != nil && (o.IsOwner == nil || !o.IsOwner(c.conn)) {
		if o.TLS != nil && !c.secure {
			return c.fatal(&refusal{code: badLogin, text: "token authentication requires TLS", hint: "connect with sslmode=require"})
		}
		c.backend.Send(&pgproto3.AuthenticationCleartextPassword{})
		if err := c.flush(); err != nil {
			return err
		}
		if err := c.backend.SetAuthType(pgproto3.AuthTypeCleartextPassword); err != nil {
			return err
		}
		m, err := c.backend.Receive()
		if err != nil {
			return err
		}
		password, ok := m.(*pgproto3.PasswordMessage)
		if !ok {
			return c.fatal(&refusal{code: protocolViolation, text: "expected a password message"})
		}
		c.token = password.Password
		if c.principal, err = o.Gate.Enter(c.token, c.conn.RemoteAddr().String(), c.namespace); err != nil {
			return c.fatal(err)
		}
	}
	if err := c.admit(); err != nil {
		return c.fatal(err)
	}
	c.backend.Send(&pgproto3.AuthenticationOk{})
	for _, name := range reported {
		c.backend.Send(&pgproto3.ParameterStatus{Name: name, Value: c.settings.get(name)})
	}
	c.backend.Send(&pgproto3.BackendKeyData{ProcessID: c.id, SecretKey: c.secret})
	return c.ready()
}

// The transaction status indicators. There is nothing to commit, but clients rely on them.
const (
	idle   = 'I'
	within = 'T'
	failed = 'E'
)

func (c *session) ready() error {
	if c.transaction == idle {
		c.endTransaction(true)
	}
	c.backend.Send(&pgproto3.ReadyForQuery{TxStatus: c.transaction})
	return c.flush()
}

func (c *session) flush() error {
	c.unsent, c.unanswered = 0, 0
	return c.backend.Flush()
}

// fatal sends the error that ends the connection.
func (c *session) fatal(err error) error {
	m := c.errorOf(err, nil, "")
	m.Severity, m.SeverityUnlocalized = "FATAL", "FATAL"
	c.backend.Send(m)
	return errors.Join(err, c.flush())
}

// running returns the context of a statement, which a cancel request cancels.
func (c *session) running() (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(query.WithSnapshot(views.WithAfter(auth.With(c.ctx, c.principal), c.settings[readAfter]), c.snapshot))
	if limit := c.settings.timeout(); limit > 0 {
		timer := time.AfterFunc(limit, func() { cancel(errTimeout) })
		context.AfterFunc(ctx, func() { timer.Stop() })
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current = cancel
	return ctx, cancel
}

var errTimeout = errors.New("canceling statement due to statement timeout")

// orInterruption replaces the error of a statement that was canceled or has timed out. Planning reports an interrupted read of a
// schema as an error in the statement.
func orInterruption(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && (errors.Is(cause, errCancelled) || errors.Is(cause, errTimeout)) {
		return cause
	}
	return err
}

func (c *session) interrupt(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil {
		c.current(cause)
	}
}

// serve handles messages until the client disconnects.
func (c *session) serve() error {
	skips := false // up to the next Sync, after an error in the extended protocol
	for {
		m, err := c.backend.Receive()
		if err != nil {
			if long := (*pgproto3.ExceededMaxBodyLenErr)(nil); errors.As(err, &long) {
				return c.fatal(&refusal{code: tooLarge, text: fmt.Sprintf("message of %d bytes exceeds the limit of %d bytes", long.ActualBodyLen, MaxMessageBytes)})
			}
			if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) {
				return nil
			}
			if errors.Is(err, admission.ErrStalled) || errors.Is(err, catalog.ErrLimit) {
				return c.fatal(err)
			}
			return err
		}
		switch m := m.(type) {
		case *pgproto3.Terminate:
			return nil
		case *pgproto3.Query:
			err = c.simple(m.String)
		case *pgproto3.Sync:
			skips = false
			if c.transaction == idle {
				c.dropTransactionPortals(true)
			}
			err = c.ready()
		case *pgproto3.Flush:
			err = c.flush()
		case *pgproto3.Parse, *pgproto3.Bind, *pgproto3.Describe, *pgproto3.Execute, *pgproto3.Close:
			if skips {
				continue
			}
			if skips, err = c.extended(m); skips {
				c.abortTransaction()
			}
		case *pgproto3.FunctionCall:
			c.backend.Send(c.errorOf(&refusal{code: notSupported, text: "the function call protocol is not supported; call the function in a query"}, nil, ""))
			err = c.ready()
		}
		if c.unanswered++; err == nil && c.unanswered > flushMessages {
			err = c.flush()
		}
		if err != nil {
			return err
		}
	}
}

// zone returns the session's time zone. Loading one reads a file, so it is cached.
func (c *session) zone() *time.Location {
	if c.location == nil || c.location.String() != c.settings["timezone"] {
		c.location = c.settings.zone()
	}
	return c.location
}
