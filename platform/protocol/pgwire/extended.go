package pgwire

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/query"
)

// prepared is a prepared statement.
type prepared struct {
	text      string
	statement *dialect.Statement // nil for an empty query
	oids      []uint32           // the parameter types as the client sees them
	casts     []syntax.Type      // the types that the client declared; without a name, the type is taken from the context
	lookup    query.Lookup       // nil unless the statement can be a lookup by key
	described description
	announced []column // the result columns that the client has been told; nil if it has not asked
}

// checkResult rejects a result whose columns differ from the description that the client has received. Drivers recognize the error, and
// prepare the statement again.
func (p *prepared) checkResult(columns []column) error {
	same := func(a, b column) bool { return a.name == b.name && a.OID == b.OID && a.modifier == b.modifier }
	if p == nil || p.announced == nil || slices.EqualFunc(p.announced, columns, same) {
		return nil
	}
	return &refusal{code: notSupported, text: "cached plan must not change result type", hint: "prepare the statement again", routine: "RevalidateCachedQuery"}
}

// portal is a statement with its parameters.
type portal struct {
	*prepared
	meaning *meaning
	formats []int16
	answer  *answer // nil until execution starts
	done    bool
	held    bool // it is a cursor that outlives its transaction
	pending bool // the transaction that has declared it has not committed yet
	size    int  // bytes of its statement, its parameters and its buffered rows
}

func (p *portal) close() { p.answer.close() }

func (c *session) dropPortals() {
	for name := range c.portals {
		c.dropPortal(name)
	}
}

// dropTransactionPortals closes the portals that end with their transaction.
func (c *session) dropTransactionPortals(committed bool) {
	for name, p := range c.portals {
		if !p.held || p.pending && !committed {
			c.dropPortal(name)
		}
		p.pending = false
	}
}

// extended handles a message of the extended protocol. After an error, the caller must skip messages up to the next Sync.
func (c *session) extended(m pgproto3.FrontendMessage) (refused bool, err error) {
	var asked *meaning
	text := ""
	switch m := m.(type) {
	case *pgproto3.Parse:
		text = m.Query
		err = c.parse(m)
	case *pgproto3.Bind:
		if p := c.prepared[m.PreparedStatement]; p != nil {
			text = p.text
		}
		err = c.bind(m)
	case *pgproto3.Describe:
		asked, text, err = c.describe(m)
	case *pgproto3.Execute:
		if p := c.portals[m.Portal]; p != nil {
			asked, text = p.meaning, p.text
		}
		err = c.execute(m)
	case *pgproto3.Close:
		if m.ObjectType == 'S' {
			c.dropStatement(m.Name)
		} else {
			c.dropPortal(m.Name)
		}
		c.backend.Send(&pgproto3.CloseComplete{})
	}
	if left := (*gone)(nil); err == nil || errors.As(err, &left) {
		return false, err
	}
	c.backend.Send(c.errorOf(err, asked, text))
	return true, nil
}

func (c *session) parse(m *pgproto3.Parse) error {
	statements, bad := dialect.Parse(m.Query)
	switch {
	case bad != nil:
		return refusalAt(syntaxError, bad, 0)
	case len(statements) > 1:
		return &refusal{code: syntaxError, text: "cannot insert multiple commands into a prepared statement", hint: "send the statements separately"}
	case len(c.prepared) >= MaxPrepared && c.prepared[m.Name] == nil:
		return &refusal{code: overLimit, text: fmt.Sprintf("the connection has reached the limit of %d prepared statements", MaxPrepared), hint: "release them with DEALLOCATE ALL"}
	}
	p := &prepared{text: m.Query}
	if len(statements) == 1 {
		p.statement = statements[0]
		values := (&about{session: c, statement: p.statement}).world()
		kinds, ambiguous := p.statement.ParameterTypes(values)
		p.casts = make([]syntax.Type, len(kinds))
		for i, kind := range kinds {
			element, list := strings.CutSuffix(kind, dialect.Array)
			oid := dialect.TypeOf(element).OID
			if list {
				oid = dialect.ArrayOIDs[oid]
			}
			if p.statement.Defines(typeInformationQuery) { // asyncpg would inspect any other type with the same query
				oid = pgtype.OIDArrayOID
			}
			if i < len(m.ParameterOIDs) && m.ParameterOIDs[i] != 0 {
				oid = m.ParameterOIDs[i]
				p.casts[i] = castOf(oid)
			} else if kind == intervalType.Name {
				oid, p.casts[i] = pgtype.IntervalOID, intervalType
			} else if ambiguous[i] { // a parameter has one type in the whole statement
				p.casts[i] = castOf(oid)
			}
			p.oids = append(p.oids, oid)
		}
		p.lookup = c.prepareLookup(p)
	}
	if err := c.retain(len(p.text)); err != nil {
		return err
	}
	c.dropStatement(m.Name)
	c.prepared[m.Name] = p
	c.backend.Send(&pgproto3.ParseComplete{})
	return nil
}

// intervalType is the type of a parameter that becomes an interval literal, so it cannot be NULL.
var intervalType = syntax.Type{Name: "INTERVAL"}

// parameterCasts maps the OIDs of parameter types to Weir's types. A value of any other type is read as a string literal.
var parameterCasts = map[uint32]syntax.Type{
	pgtype.IntervalOID: intervalType,
	pgtype.BoolOID:     {Name: "BOOLEAN"}, pgtype.ByteaOID: {Name: "BYTES"}, pgtype.Int2OID: {Name: "SMALLINT"}, pgtype.Int4OID: {Name: "INT"}, pgtype.Int8OID: {Name: "BIGINT"},
	pgtype.Float4OID: {Name: "FLOAT"}, pgtype.Float8OID: {Name: "DOUBLE"}, pgtype.NumericOID: {Name: "DECIMAL"}, pgtype.DateOID: {Name: "DATE"},
	pgtype.TimeOID: {Name: "TIME", Precision: []int{6}}, pgtype.TimestampOID: {Name: "TIMESTAMP", Precision: []int{6}}, pgtype.TimestamptzOID: {Name: "TIMESTAMP_LTZ", Precision: []int{6}},
}

// castOf returns the type to which a parameter is cast. Its name is empty if there is none.
func castOf(oid uint32) syntax.Type {
	if element, ok := parameterCasts[elementOID(oid)]; ok {
		return syntax.Type{Name: "ARRAY", Of: []syntax.Type{element}}
	}
	return parameterCasts[oid]
}

func (c *session) bind(m *pgproto3.Bind) error {
	p := c.prepared[m.PreparedStatement]
	switch {
	case p == nil:
		return &refusal{code: noStatement, text: fmt.Sprintf("prepared statement %q does not exist", m.PreparedStatement)}
	case len(m.Parameters) != len(p.oids):
		return &refusal{code: protocolViolation, text: fmt.Sprintf("bind message supplies %d parameters, but the prepared statement requires %d", len(m.Parameters), len(p.oids))}
	case len(m.ParameterFormatCodes) > 1 && len(m.ParameterFormatCodes) != len(m.Parameters):
		return &refusal{code: protocolViolation, text: fmt.Sprintf("bind message has %d parameter formats but %d parameters", len(m.ParameterFormatCodes), len(m.Parameters))}
	case len(c.portals) >= MaxPrepared && c.portals[m.DestinationPortal] == nil:
		return &refusal{code: overLimit, text: fmt.Sprintf("the connection has reached the limit of %d portals", MaxPrepared)}
	}
	out := &portal{prepared: p, formats: append([]int16{}, m.ResultFormatCodes...), size: len(p.text)}
	for _, value := range m.Parameters {
		out.size += len(value)
	}
	if p.statement != nil {
		var err error
		if out.meaning, err = c.withParameters(p, m); err != nil {
			return err
		}
		for _, row := range out.meaning.ready.GetRows() {
			out.size += len(row) / treeBytes
		}
	}
	if err := c.addPortal(m.DestinationPortal, out); err != nil {
		return err
	}
	c.backend.Send(&pgproto3.BindComplete{})
	return nil
}

// withParameters returns the meaning of a prepared statement with the parameters of a Bind message.
func (c *session) withParameters(p *prepared, m *pgproto3.Bind) (*meaning, error) {
	values, lookup := make([]string, len(m.Parameters)), p.lookup
	for i, b := range m.Parameters {
		format := int16(pgtype.TextFormatCode)
		if formats := m.ParameterFormatCodes; len(formats) > 0 {
			format = formats[min(i, len(formats)-1)]
		}
		// UUIDs are compared as strings, so they require their canonical form.
		if uuid := p.oids[i] == pgtype.UUIDOID || p.oids[i] == pgtype.UUIDArrayOID; b == nil {
			lookup = nil
		} else if uuid || format == pgtype.BinaryFormatCode {
			var err error
			if b, err = recode(c.types, p.oids[i], format, pgtype.TextFormatCode, b); err != nil {
				return nil, fmt.Errorf("parameter $%d: %w", i+1, err)
			}
		}
		values[i] = string(b)
	}
	if rows := c.lookUp(lookup, values); rows != nil {
		return &meaning{ready: rows, statement: p.statement, last: &p.described}, nil
	}
	arguments := make([]syntax.Argument, len(values))
	for i, b := range m.Parameters {
		arguments[i] = syntax.Argument{Text: values[i], Null: b == nil, Type: p.casts[i]}
	}
	return c.admitted(p.statement, arguments)
}

func (c *session) describe(m *pgproto3.Describe) (*meaning, string, error) {
	if m.ObjectType == 'P' {
		p := c.portals[m.Name]
		if p == nil {
			return nil, "", &refusal{code: noPortal, text: fmt.Sprintf("portal %q does not exist", m.Name)}
		}
		return p.meaning, p.text, c.columns(p.prepared, p.meaning, p.formats)
	}
	p := c.prepared[m.Name]
	if p == nil {
		return nil, "", &refusal{code: noStatement, text: fmt.Sprintf("prepared statement %q does not exist", m.Name)}
	}
	c.backend.Send(&pgproto3.ParameterDescription{ParameterOIDs: p.oids})
	if p.statement == nil {
		c.backend.Send(&pgproto3.NoData{})
		return nil, "", nil
	}
	samples := make([]syntax.Argument, len(p.casts))
	for i, cast := range p.casts {
		if samples[i] = (syntax.Argument{Null: true, Type: cast}); cast.Name == intervalType.Name {
			samples[i].Null, samples[i].Text = false, "0 seconds"
		}
	}
	asked, err := c.admitted(p.statement, samples)
	if err != nil {
		return nil, p.text, err
	}
	return asked, p.text, c.columns(p, asked, nil)
}

// columns sends the description of a statement's result.
func (c *session) columns(p *prepared, m *meaning, formats []int16) error {
	if m == nil || m.command != nil || m.copy != nil {
		c.backend.Send(&pgproto3.NoData{})
		return nil
	}
	if m.fetch != nil {
		a, err := c.begun(m.fetch.cursor)
		if err == nil {
			c.backend.Send(rowDescription(a.columns))
		}
		return err
	}
	from := m.ready.GetColumns()
	if m.ready == nil {
		ctx, done := c.running()
		defer done(nil)
		c.reader.watch()
		var err error
		if from, err = c.server.options.Queries.DescribeStatement(ctx, m.query); err != nil {
			return orInterruption(ctx, err)
		}
	}
	described, err := m.described(from, formats)
	if err != nil {
		return err
	}
	if err := p.checkResult(described); err != nil {
		return err
	}
	if p != nil {
		p.announced = described
	}
	c.backend.Send(rowDescription(described))
	return nil
}

func (c *session) execute(m *pgproto3.Execute) error {
	p := c.portals[m.Portal]
	switch {
	case p == nil:
		return &refusal{code: noPortal, text: fmt.Sprintf("portal %q does not exist", m.Portal)}
	case p.meaning == nil:
		c.backend.Send(&pgproto3.EmptyQueryResponse{})
		return nil
	case p.meaning.command != nil:
		if err := p.meaning.command(); err != nil {
			return err
		}
		c.backend.Send(&pgproto3.CommandComplete{CommandTag: []byte(p.meaning.tag)})
		return nil
	}
	if p.meaning.copy != nil {
		return c.copied(p.meaning)
	}
	if p.meaning.fetch != nil {
		return c.fetched(p.meaning.fetch)
	}
	if _, err := c.begun(p); err != nil {
		return err
	}
	if !p.done {
		done, err := c.send(p.answer, int(m.MaxRows))
		if err != nil {
			return err
		}
		if p.done = done; !done {
			c.backend.Send(&pgproto3.PortalSuspended{})
			return nil
		}
	}
	c.complete(p.answer)
	return nil
}

func (c *session) deallocate(names []string) error {
	if len(names) > 0 && strings.EqualFold(names[0], "PREPARE") {
		names = names[1:]
	}
	for _, name := range names {
		if strings.EqualFold(name, "ALL") {
			for name := range c.prepared {
				c.dropStatement(name)
			}
		}
		c.dropStatement(name)
	}
	return nil
}
