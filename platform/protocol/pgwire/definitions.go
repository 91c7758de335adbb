package pgwire

import (
	"errors"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The SQLSTATE codes of definitions.
const (
	dependentObjects = "2BP01"
	wrongState       = "55000"
)

// definition interprets a statement that would modify data or objects. Only persistent definitions can run.
func (c *session) definition(s *dialect.Statement) (*meaning, error) {
	unsupported := &refusal{code: readOnly, text: "this " + s.Words[0] + " statement is not allowed: data is read-only on the PostgreSQL port",
		hint: "the port runs queries, persistent definitions and INSERT INTO … SELECT; to add rows, publish them to a topic"}
	if c.server.options.Define == nil || s.Parameters > 0 {
		return nil, unsupported
	}
	if c.transaction != idle {
		return nil, &refusal{code: readOnly, text: s.Words[0] + " cannot run inside a transaction block, because transactions are read-only", hint: "enable autocommit"}
	}
	t, bad := s.Translate()
	if bad != nil {
		return nil, refusalAt(syntaxError, bad, s.Offset)
	}
	list := frontend.ParseSQL(nil, t.Text).Definitions()
	if len(list) != 1 {
		return nil, unsupported
	}
	d, settings := list[0], ""
	if zone := c.settings["timezone"]; zone != "UTC" {
		settings = "SET 'table.local-time-zone' = " + dialect.Quote(zone)
	}
	m := &meaning{tag: d.Verb + " " + strings.ToUpper(d.Kind), command: func() error { return c.definitionError(s, t, c.define(t.Text, settings)) }}
	if d.Verb == "INSERT" {
		m.tag = "INSERT 0 0"
	}
	return m, nil
}

func (c *session) define(script, settings string) error {
	ctx, done := c.running()
	defer done(nil)
	c.reader.watch()
	out, err := c.server.options.Define(ctx, c.conn.RemoteAddr().String(), c.token, &weirv1.DefineTablesRequest{Namespace: c.namespace, Sql: script, Session: settings})
	c.told(&weirv1.RunQueryResponse{Notes: out.GetDone()})
	for _, note := range out.GetNotes() {
		c.notice("WARNING", warning, note)
	}
	return err
}

// definitionError adds the SQLSTATE code and the position in the client's statement to an error, which can be nil.
func (c *session) definitionError(s *dialect.Statement, t *syntax.Translation, err error) error {
	code := wrongState
	switch bad, invalid := errors.AsType[*pipelines.ProblemsError](err); {
	case invalid:
		p := bad.Problems[0]
		out := &refusal{code: syntaxError, text: p.Message, hint: p.Hint}
		if at := sqlfile.Offset(t.Text, p.Pos); t.Query.From <= at && at < t.Query.To {
			out.at = s.Offset + t.Origin + at - t.Query.From + 1
		}
		return out
	case errors.Is(err, auth.ErrDenied):
		code = readOnly // as in the releases in which every session was read-only
	case errors.Is(err, catalog.ErrInUse):
		code = dependentObjects
	case !errors.Is(err, pipelines.ErrRefused):
		return err
	}
	described := c.errorOf(err, nil, "")
	return &refusal{code: code, text: described.Message, hint: described.Hint}
}
