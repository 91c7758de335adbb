package pgwire

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// fetching is a FETCH of rows from a cursor, which is a portal with its own statement.
type fetching struct {
	cursor *portal
	rows   int // 0 means all rows
}

// declare creates a cursor, which is closed when its transaction ends, unless it is declared WITH HOLD.
func (c *session) declare(s *dialect.Statement, arguments []syntax.Argument) (*meaning, error) {
	name, query, held := s.Cursor()
	switch {
	case query == nil:
		return nil, &refusal{code: syntaxError, text: "DECLARE requires a query", hint: "use DECLARE name CURSOR FOR SELECT …"}
	case c.transaction != within && !held:
		return nil, &refusal{code: noTransaction, text: "DECLARE CURSOR can only be used in transaction blocks", hint: "start a transaction with BEGIN"}
	case len(c.portals) >= MaxPrepared:
		return nil, &refusal{code: overLimit, text: fmt.Sprintf("the connection has reached the limit of %d portals and cursors", MaxPrepared)}
	}
	asked, err := c.understand(&dialect.Statement{Source: query}, arguments)
	if err != nil {
		return nil, err
	}
	return &meaning{tag: "DECLARE CURSOR", command: func() error {
		p := &portal{prepared: &prepared{}, meaning: asked, size: len(query.Text), held: held, pending: c.transaction == within}
		if err := c.addPortal(name, p); err != nil || !held {
			return err
		}
		_, err := c.begun(p) // a later transaction must not determine its rows
		if err != nil {
			c.dropPortal(name)
		}
		return err
	}}, nil
}

// fetch parses FETCH [FORWARD] [number | ALL] [FROM] name.
func (c *session) fetch(values []string) (*meaning, error) {
	f := &fetching{rows: 1}
	for i, v := range values {
		n, err := strconv.Atoi(v)
		switch word := strings.ToUpper(v); {
		case i == len(values)-1:
			if f.cursor = c.portals[v]; f.cursor == nil || f.cursor.meaning == nil {
				return nil, &refusal{code: noPortal, text: fmt.Sprintf("cursor %q does not exist", v)}
			}
		case err == nil && n > 0:
			f.rows = n
		case word == "ALL":
			f.rows = 0
		case word != "FORWARD" && word != "NEXT" && word != "FROM" && word != "IN":
			return nil, &refusal{code: notSupported, text: "cursors can only scan forward"}
		}
	}
	if f.cursor == nil {
		return nil, &refusal{code: syntaxError, text: "FETCH requires a cursor name"}
	}
	return &meaning{fetch: f}, nil
}

// begun returns the result of a portal, and starts its query on first use.
func (c *session) begun(p *portal) (*answer, error) {
	if p.answer == nil {
		a, err := c.ask(p.meaning, p.formats)
		if err != nil {
			return nil, err
		}
		if err := p.checkResult(a.columns); err != nil {
			a.close()
			return nil, err
		}
		p.answer = a
	}
	return p.answer, nil
}

// fetched sends rows of a cursor.
func (c *session) fetched(f *fetching) error {
	a, err := c.begun(f.cursor)
	if err != nil {
		return err
	}
	before := a.sent
	if !f.cursor.done {
		if f.cursor.done, err = c.send(a, f.rows); err != nil {
			return err
		}
	}
	c.backend.Send(&pgproto3.CommandComplete{CommandTag: fmt.Appendf(nil, "FETCH %d", a.sent-before)})
	return nil
}

func (c *session) closeCursor(names []string) error {
	for _, name := range names {
		if strings.EqualFold(name, "ALL") {
			c.dropPortals()
		} else {
			c.dropPortal(name)
		}
	}
	return nil
}
