package pgwire

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// simple runs the statements of a query string in order, until one fails.
func (c *session) simple(text string) error {
	statements, bad := dialect.Parse(text)
	if bad != nil {
		c.backend.Send(c.errorOf(refusalAt(syntaxError, bad, 0), nil, text))
		return c.ready()
	}
	if len(statements) == 0 {
		c.backend.Send(&pgproto3.EmptyQueryResponse{})
	}
	for _, s := range statements {
		m, err := c.admitted(s, nil)
		if err == nil {
			err = c.one(m)
		}
		if left := (*gone)(nil); errors.As(err, &left) {
			return err
		}
		if err != nil {
			c.backend.Send(c.errorOf(err, m, text))
			c.abortTransaction()
			break
		}
	}
	return c.ready()
}

// admitted interprets a statement if the session's token is still valid.
func (c *session) admitted(s *dialect.Statement, arguments []syntax.Argument) (*meaning, error) {
	if gate := c.server.options.Gate; gate != nil {
		if err := gate.Still(c.principal); err != nil {
			return nil, err
		}
	}
	return c.understand(s, arguments)
}

func (c *session) one(m *meaning) error {
	if m.command != nil {
		if err := m.command(); err != nil {
			return err
		}
		c.backend.Send(&pgproto3.CommandComplete{CommandTag: []byte(m.tag)})
		return nil
	}
	if m.copy != nil {
		return c.copied(m)
	}
	if m.fetch != nil {
		a, err := c.begun(m.fetch.cursor)
		if err != nil {
			return err
		}
		c.backend.Send(rowDescription(a.columns))
		return c.fetched(m.fetch)
	}
	a, err := c.ask(m, nil)
	if err != nil {
		return err
	}
	defer a.close()
	c.backend.Send(rowDescription(a.columns))
	if _, err := c.send(a, 0); err != nil {
		return err
	}
	c.complete(a)
	return nil
}

func (c *session) complete(a *answer) {
	c.backend.Send(&pgproto3.CommandComplete{CommandTag: fmt.Appendf(nil, "SELECT %d", a.sent)})
}

// report notifies the client of a changed setting if it is a reported one.
func (c *session) report(name string) {
	for _, known := range reported {
		if strings.EqualFold(known, name) {
			c.backend.Send(&pgproto3.ParameterStatus{Name: known, Value: c.settings.get(name)})
		}
	}
}
