package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-sql-driver/mysql"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
)

// identityQuery tells apart the servers behind one address.
const identityQuery = "SELECT CONCAT_WS(':', @@server_id, @@hostname, @@port)"

// replaceForBinlog closes c, whose driver does not support replication, and returns an authenticated connection to the same
// server on which a statement has run.
//
// go-mysql neither falls back from TLS nor restricts the cleartext plugin. The login of c has therefore made both decisions.
func (c *conn) replaceForBinlog(ctx context.Context, statement string) (net.Conn, error) {
	identity, err := c.all(ctx, identityQuery)
	if c.hangUp(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	socket, err := c.host.Dial(ctx, "tcp", c.host.Address())
	if err != nil {
		return nil, outage.Unreachable{Err: err}
	}
	stop := context.AfterFunc(ctx, func() { _ = socket.Close() })
	var binlog net.Conn
	err = panics.Catch(func() (err error) { // go-mysql does not check the lengths in a handshake
		binlog, err = c.logIn(ctx, socket, string(identity[0][0]), statement)
		return err
	})
	if !stop() {
		return nil, ctx.Err()
	}
	if err != nil {
		_ = socket.Close()
		return nil, asDriverError(err)
	}
	return binlog, nil
}

// logIn authenticates as c has, and returns the socket or its TLS connection.
func (c *conn) logIn(ctx context.Context, socket net.Conn, identity, statement string) (net.Conn, error) {
	dialed := func(context.Context, string, string) (net.Conn, error) { return socket, nil }
	session, err := client.ConnectWithDialer(ctx, "tcp", c.host.Address(), c.host.User, c.host.Password, c.host.Database, dialed, func(s *client.Conn) error {
		if c.encrypted {
			s.SetTLSConfig(c.host.TLS)
		}
		return s.SetCollation(connectionCollation)
	})
	if err != nil {
		return nil, err
	}
	r, err := session.Execute(identityQuery)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if found, _ := r.GetString(0, 0); found != identity {
		return nil, fmt.Errorf("the address has led to the server %s, and then to %s", identity, found)
	}
	if _, err := session.Execute(sessionSettings); err != nil {
		return nil, err
	}
	_, err = session.Execute(statement)
	return session.Conn.Conn, err
}

// asDriverError converts a server's error to the type that explain understands.
func asDriverError(err error) error {
	e, ok := errors.AsType[*gomysql.MyError](err)
	if !ok {
		return err
	}
	converted := &mysql.MySQLError{Number: e.Code, Message: e.Message}
	copy(converted.SQLState[:], e.State)
	return converted
}

// interrupt aborts any wait on a socket when ctx is done, until stop is called.
func interrupt(ctx context.Context, socket net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })
}
