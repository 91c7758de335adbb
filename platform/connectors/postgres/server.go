// Package postgres implements the sink, bounded source, lookup and CDC source for PostgreSQL.
package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

// The timeouts for opening and closing a connection.
const (
	connectFor = 10 * time.Second
	closeFor   = time.Second
)

// Server holds the address and credentials of a PostgreSQL database.
type Server struct{ database.Server }

// template sets every parameter, so that the environment and the home directory of this process do not affect a user's connection. Its
// values are then replaced.
const template = "host=localhost port=5432 user=weir password=none dbname=none passfile=none sslmode=disable target_session_attrs=any " +
	"connect_timeout=10 min_protocol_version=3.0 max_protocol_version=3.0 channel_binding=prefer"

// connect opens a connection and authenticates. more contains additional session parameters.
func (s *Server) connect(ctx context.Context, more map[string]string) (*pgconn.PgConn, error) {
	return database.Connect(ctx, &s.Server, func(one database.Server) (*pgconn.PgConn, error) { return (&Server{one}).connectHost(ctx, more) })
}

func (s *Server) checkRole(ctx context.Context, c *pgconn.PgConn) error {
	if s.Role == database.AnyRole {
		return nil
	}
	results, err := c.Exec(ctx, "SELECT pg_catalog.pg_is_in_recovery()").ReadAll()
	if err != nil {
		return err
	}
	return s.CheckRole(isTrue(results[0].Rows[0][0]))
}

func (s *Server) connectHost(ctx context.Context, more map[string]string) (*pgconn.PgConn, error) {
	cfg, err := pgconn.ParseConfig(template)
	if err != nil {
		return nil, err
	}
	cfg.Host, cfg.Port, cfg.Database, cfg.User, cfg.Password = s.Host, s.Port, s.Database, s.User, s.Password
	cfg.TLSConfig, cfg.Fallbacks, cfg.ConnectTimeout = s.TLS, nil, connectFor
	if s.TLS != nil && s.PlainToo {
		cfg.Fallbacks = []*pgconn.FallbackConfig{{Host: s.Host, Port: s.Port}}
	}
	cfg.RuntimeParams = maps.Clone(startupSettings)
	maps.Copy(cfg.RuntimeParams, more)
	cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil } // the dialer resolves names
	cfg.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := s.Dial(ctx, network, address)
		if err != nil {
			return nil, outage.Unreachable{Err: err}
		}
		return &pacedConn{Conn: c}, nil
	}
	if s.Role != database.AnyRole { // a pooler accepts the login even if its server is gone, and another host may be available
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 2*connectFor)
		defer cancel()
	}
	c, err := pgconn.ConnectConfig(ctx, cfg)
	if err == nil {
		if err = cmp.Or(configure(ctx, c, more["replication"] != ""), s.checkRole(ctx, c)); err != nil {
			hangUp(c)
		}
	}
	if err != nil {
		return nil, s.explain(err)
	}
	return c, nil
}

// reuse returns c, or a new connection if c is nil or closed.
func (s *Server) reuse(ctx context.Context, c *pgconn.PgConn) (*pgconn.PgConn, error) {
	if c != nil && !c.IsClosed() {
		return c, nil
	}
	return s.connect(ctx, nil)
}

// hangUp closes a connection, which may be nil.
func hangUp(c *pgconn.PgConn) {
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeFor)
	defer cancel()
	_ = c.Close(ctx)
}

// PostgreSQL's SQLSTATE error codes.
const (
	wrongPassword       = "28P01"
	notLetIn            = "28000"
	undefinedObject     = "42704"
	noDatabase          = "3D000"
	noRight             = "42501"
	alreadyThere        = "42P07"
	alreadyAnObject     = "42710"
	inUse               = "55006"
	wrongState          = "55000"
	tooFewSlots         = "53400"
	lockNotAvailable    = "55P03"
	undefinedColumn     = "42703"
	undefinedTable      = "42P01"
	readOnlyTransaction = "25006"
)

func codeOf(err error) string {
	var pg *pgconn.PgError
	if errors.As(err, &pg) {
		return pg.Code
	}
	return ""
}

// explain describes an error in terms of the user's options.
func (s *Server) explain(err error) error { return outage.Explain(err, s.Address(), s.said) }

// said explains the errors that the server returns.
func (s *Server) said(err error) error {
	var pg *pgconn.PgError
	if !errors.As(err, &pg) {
		return s.foreign(err)
	}
	switch pg.Code {
	case wrongPassword:
		return connector.Permanentf(err, "authentication failed at %s for user %q; check the password (%s)", s.Address(), s.User, pg.Message)
	case notLetIn:
		return connector.Permanentf(err, "the database at %s rejected the connection from user %q: %s", s.Address(), s.User, pg.Message)
	case noDatabase:
		return connector.Permanentf(err, "database %q does not exist at %s", s.Database, s.Address())
	case noRight:
		return connector.Permanentf(err, "permission denied for user %q: %s", s.User, pg.Message)
	}
	if lacksPublication(pg) {
		return connector.Permanentf(err, "%s at the position of the replication slot, so it was dropped or created later; if you have just added its table, "+
			"roll back, let the pipeline catch up, and add the table again", pg.Message)
	}
	text := pg.Message
	for _, more := range []string{pg.Detail, pg.Hint} {
		if more != "" {
			text += ": " + more
		}
	}
	standby := pg.Routine == "CheckLogicalDecodingRequirements" // during a failover, until it is promoted
	if strings.HasPrefix(pg.Code, "42") || strings.HasPrefix(pg.Code, "0A") && !standby {
		return connector.Permanentf(err, "database at %s: %s", s.Address(), text)
	}
	return &connector.Fault{Text: fmt.Sprintf("database at %s: %s (%s)", s.Address(), text, pg.Code), Err: err}
}

// foreign explains the client's errors for unexpected server responses. The client has no typed errors for these.
func (s *Server) foreign(err error) error {
	switch text := err.Error(); {
	case strings.Contains(text, "unknown message type"):
		return connector.Permanentf(err, "the server at %s does not use the PostgreSQL protocol; check the port", s.Address())
	case strings.Contains(text, "server refused TLS connection") && !s.PlainToo:
		return s.MissingTLS(err)
	}
	return s.ExplainCertificate(err)
}

// persist retries until try succeeds, the error is permanent, or the server has been unavailable for too long.
func (s *Server) persist(ctx context.Context, what string, try func() error) error {
	return outage.Retry(ctx, s.Log, what, func() error { return s.explain(try()) })
}
