// Package mysql implements the sink, bounded source, lookup and CDC source for MySQL and MariaDB. It must not depend on
// when a checkpoint is taken.
package mysql

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	connectFor          = 10 * time.Second
	connectionCollation = "utf8mb4_general_ci"
)

// Server holds the address and credentials of a MySQL or MariaDB database.
type Server struct{ database.Server }

// connect opens a connection and authenticates.
func (s *Server) connect(ctx context.Context) (*conn, error) {
	return database.Connect(ctx, &s.Server, func(one database.Server) (*conn, error) { return (&Server{one}).connectHost(ctx, false) })
}

func (s *Server) checkRole(ctx context.Context, c *conn) error {
	if s.Role == database.AnyRole {
		return nil
	}
	set, err := globalVariables(ctx, c, "read_only")
	return cmp.Or(err, s.CheckRole(set["read_only"] != "OFF"))
}

func (s *Server) connectHost(ctx context.Context, multiStatements bool) (*conn, error) {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName = s.User, s.Password, "tcp", s.Address(), s.Database
	cfg.TLS, cfg.AllowFallbackToPlaintext = s.TLS, s.PlainToo
	cfg.AllowCleartextPasswords = s.TLS != nil && !s.TLS.InsecureSkipVerify
	cfg.Collation, cfg.Logger, cfg.MaxAllowedPacket = connectionCollation, new(mysql.NopLogger), 0
	cfg.MultiStatements = multiStatements
	c := &conn{host: s}
	if s.TLS != nil {
		cfg.TLS = s.TLS.Clone()
		cfg.TLS.VerifyConnection = func(state tls.ConnectionState) error {
			if c.encrypted = true; s.TLS.VerifyConnection == nil {
				return nil
			}
			return s.TLS.VerifyConnection(state)
		}
	}
	cfg.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		if c.socket, err = s.Dial(ctx, network, address); err != nil {
			return nil, outage.Unreachable{Err: err}
		}
		return c.socket, nil
	}
	at, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, s.explain(err)
	}
	bounded, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	if c.Conn, err = at.Connect(bounded); err == nil {
		if err = cmp.Or(c.configure(bounded), s.checkRole(bounded, c)); err != nil {
			c.hangUp()
			return nil, s.explain(err)
		}
		return c, nil
	}
	if c.socket != nil && errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil { // other servers wait for the client to send first
		return nil, &connector.Fault{Text: fmt.Sprintf("the server at %s sent no MySQL or MariaDB handshake within %s; check the port", s.Address(), connectFor), Err: err}
	}
	return nil, s.explain(err)
}

// MySQL error numbers.
const (
	accessDenied           = 1045
	databaseDenied         = 1044
	hostNotAllowed         = 1130
	noSuchDatabase         = 1049
	noSuchTable            = 1146
	noSuchColumn           = 1054
	tableDenied            = 1142
	columnDenied           = 1143
	needsPrivilege         = 1227
	statementsNotLogged    = 1665
	outOfRange             = 1690
	illegalCollationMix    = 1267
	impossibleConversion   = 3988
	unconvertibleString    = 3854
	syntaxError            = 1064
	deadlock               = 1213
	duplicateEntry         = 1062
	rowIsReferenced        = 1451
	noReferencedRow        = 1452
	tooManyUserConnections = 1203
	lockWaitTimeout        = 1205
	userLimitReached       = 1226
	tooManyPrepared        = 1461
)

func numberOf(err error) uint16 {
	var said *mysql.MySQLError
	if errors.As(err, &said) {
		return said.Number
	}
	return 0
}

// explain describes an error in terms of the user's options.
func (s *Server) explain(err error) error { return outage.Explain(err, s.Address(), s.said) }

// said explains the errors that the server returns.
func (s *Server) said(err error) error {
	var e *mysql.MySQLError
	if errors.Is(err, mysql.ErrNoTLS) {
		return s.MissingTLS(err)
	}
	if !errors.As(err, &e) {
		return s.ExplainCertificate(err)
	}
	switch e.Number {
	case accessDenied:
		return connector.Permanentf(err, "authentication failed at %s for user %q; check the password (%s)", s.Address(), s.User, e.Message)
	case hostNotAllowed:
		return connector.Permanentf(err, "the database at %s rejected the connection from user %q: %s", s.Address(), s.User, e.Message)
	case databaseDenied:
		return connector.Permanentf(err, "user %q has no access to database %q at %s, or the database does not exist", s.User, s.Database, s.Address())
	case noSuchDatabase:
		return connector.Permanentf(err, "database %q does not exist at %s", s.Database, s.Address())
	case tableDenied, columnDenied, needsPrivilege:
		return connector.Permanentf(err, "permission denied for user %q: %s", s.User, e.Message)
	case statementsNotLogged:
		return connector.Permanentf(err, "the server at %s uses statement-based binary logging; run SET GLOBAL binlog_format = 'ROW' (%s)", s.Address(), e.Message)
	}
	if e.Number == deadlock {
		err = errors.Join(err, database.ErrTransactionConflict)
	}
	text := fmt.Sprintf("database at %s: %s (%d)", s.Address(), e.Message, e.Number)
	overloaded := e.Number == tooManyUserConnections || e.Number == userLimitReached || e.Number == tooManyPrepared
	return &connector.Fault{Text: text, Err: err, Permanent: !overloaded && strings.HasPrefix(string(e.SQLState[:]), "42")}
}
