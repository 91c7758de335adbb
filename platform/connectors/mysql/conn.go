package mysql

import (
	"bytes"
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/go-sql-driver/mysql"
)

// conn is a connection for use by one goroutine. It returns the driver's errors.
type conn struct {
	driver.Conn
	socket    net.Conn // below the driver, and below TLS
	host      *Server  // with the one address that accepted the connection
	encrypted bool
	broken    bool
	// prefetched contains results for all, by query.
	prefetched map[string][][][]byte
}

// note marks the connection as broken if an error has made it unusable.
func (c *conn) note(err error) error {
	var said *mysql.MySQLError
	if err != nil && !errors.As(err, &said) && !errors.Is(err, mysql.ErrPktTooLarge) && !errors.Is(err, io.EOF) {
		c.broken = true
	}
	return err
}

// run executes a statement and returns the number of affected rows.
func (c *conn) run(ctx context.Context, sql string) (changed int64, err error) {
	if c == nil {
		return 0, driver.ErrBadConn
	}
	r, err := c.Conn.(driver.ExecerContext).ExecContext(ctx, sql, nil)
	if err != nil {
		return 0, c.note(err)
	}
	return r.RowsAffected()
}

// check has the server validate a statement's names, types and privileges.
func (c *conn) check(ctx context.Context, sql string) error {
	s, err := c.Conn.(driver.ConnPrepareContext).PrepareContext(ctx, sql)
	if err != nil {
		return c.note(err)
	}
	return s.Close()
}

// ask runs a query whose rows are streamed as they are consumed.
func (c *conn) ask(ctx context.Context, sql string) (*answer, error) {
	rows, err := c.Conn.(driver.QueryerContext).QueryContext(ctx, sql, nil)
	if err != nil {
		return nil, c.note(err)
	}
	return c.answerOf(rows), nil
}

func (c *conn) answerOf(rows driver.Rows) *answer {
	n := len(rows.Columns())
	return &answer{conn: c, rows: rows, got: make([]driver.Value, n), values: make([][]byte, n)}
}

// all returns the rows of a query with a small result.
func (c *conn) all(ctx context.Context, sql string) (rows [][][]byte, err error) {
	if rows, ok := c.prefetched[sql]; ok {
		return rows, nil
	}
	a, err := c.ask(ctx, sql)
	if err != nil {
		return nil, err
	}
	if rows, err = a.rest(); err != nil {
		return nil, err
	}
	return rows, a.rows.Close()
}

// rest returns copies of the remaining rows.
func (a *answer) rest() (rows [][][]byte, _ error) {
	for {
		values, err := a.next()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		row := make([][]byte, len(values))
		for i, v := range values {
			row[i] = bytes.Clone(v)
		}
		rows = append(rows, row)
	}
}

// interrupt aborts any wait for the server when ctx is done, until stop is called.
func (c *conn) interrupt(ctx context.Context) (stop func() bool) {
	return interrupt(ctx, c.socket)
}

// hangUp closes the connection, even in the middle of a result. c may be nil.
func (c *conn) hangUp() {
	if c != nil {
		_ = c.socket.SetDeadline(time.Now().Add(time.Second))
		_ = c.Close()
	}
}

// answer is the result set of a query.
type answer struct {
	conn   *conn
	rows   driver.Rows
	got    []driver.Value
	values [][]byte
	room   []byte // buffer for formatting the numbers that the driver has parsed
}

// next returns the next row's values as text, with nil for NULL. They are valid until the next call. It returns io.EOF after the last row.
func (a *answer) next() ([][]byte, error) {
	if err := a.rows.Next(a.got); err != nil {
		return nil, a.conn.note(err)
	}
	a.room = a.room[:0]
	for i, v := range a.got {
		from := len(a.room)
		switch v := v.(type) {
		case nil:
			a.values[i] = nil
			continue
		case []byte:
			a.values[i] = v
			continue
		case string:
			a.room = append(a.room, v...)
		case int64:
			a.room = strconv.AppendInt(a.room, v, 10)
		case uint64:
			a.room = strconv.AppendUint(a.room, v, 10)
		case float32:
			a.room = strconv.AppendFloat(a.room, float64(v), 'g', -1, 32)
		case float64:
			a.room = strconv.AppendFloat(a.room, v, 'g', -1, 64)
		}
		a.values[i] = a.room[from:len(a.room):len(a.room)]
	}
	return a.values, nil
}
