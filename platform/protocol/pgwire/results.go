package pgwire

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
)

// answer is a query result that is being sent to the client.
type answer struct {
	columns  []column
	portions chan *weirv1.RunQueryResponse // closed at the end
	failure  error                         // read after portions
	stop     context.CancelCauseFunc
	rows     []string // of the current portion
	sent     int
	ready    bool     // all rows are known, and no query runs
	copy     *copying // nil for ordinary rows
}

var errSlow = errors.New("timed out waiting for the client to read rows")

// ask runs a query. formats contains the format codes of its columns.
func (c *session) ask(m *meaning, formats []int16) (*answer, error) {
	a := &answer{portions: make(chan *weirv1.RunQueryResponse, 1), stop: func(error) {}, ready: m.ready != nil}
	if m.ready != nil {
		a.portions <- m.ready
		close(a.portions)
	} else {
		ctx, stop := c.running()
		a.stop = stop
		c.reader.watch()
		go func() { // ends when stop cancels ctx
			defer close(a.portions)
			a.failure = orInterruption(ctx, panics.Catch(func() error {
				return c.server.options.Queries.RunStatement(ctx, m.query, func(r *weirv1.RunQueryResponse) error { return a.enqueue(ctx, r) })
			}))
		}()
	}
	first, more := <-a.portions
	if !more {
		defer a.stop(nil)
		if a.failure == nil {
			return nil, errors.New("the query returned no result")
		}
		return nil, a.failure
	}
	columns, err := m.described(first.GetColumns(), formats)
	if err != nil {
		a.close()
		return nil, err
	}
	a.columns = columns
	c.told(first)
	a.rows = first.GetRows()
	return a, nil
}

// enqueue passes a part of the result to the session, and waits while the client is slow.
func (a *answer) enqueue(ctx context.Context, r *weirv1.RunQueryResponse) error {
	slow := time.NewTimer(slowLimit)
	defer slow.Stop()
	select {
	case a.portions <- r:
		return nil
	case <-slow.C:
		return errSlow
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// description is the last result of described for a prepared lookup, whose responses share their columns.
type description struct {
	from    []*weirv1.QueryColumn
	formats []int16
	columns []column
}

// described gives columns the names and types that the client sees.
func (m *meaning) described(from []*weirv1.QueryColumn, formats []int16) ([]column, error) {
	if d := m.last; d != nil && d.columns != nil && slices.Equal(d.from, from) && slices.Equal(d.formats, formats) {
		return d.columns, nil
	}
	if len(formats) > 1 && len(formats) != len(from) {
		return nil, &refusal{code: protocolViolation, text: fmt.Sprintf("bind message has %d result formats, but the query has %d columns", len(formats), len(from))}
	}
	names := make([]string, len(from))
	for i, c := range from {
		names[i] = c.GetName()
	}
	if m.statement != nil {
		names = m.statement.Labels(names)
	}
	fixed := m.statement != nil && !m.statement.ArgumentsAffectTypes()
	out := make([]column, len(from))
	for i, c := range from {
		out[i] = column{name: names[i], kind: c.GetType(), Type: dialect.TypeOf(c.GetType()), modifier: -1}
		if fixed {
			out[i].modifier = int32(min(modifierOf(c.GetType(), out[i].Type), math.MaxInt32))
		}
		if m.about != nil && out[i].OID == pgtype.TextArrayOID && m.about.statement.AggregatesNames(i, len(from)) {
			out[i].Type, _ = dialect.TypeByOID(pgtype.NameArrayOID)
		}
		if len(formats) > 0 {
			out[i].format = formats[min(i, len(formats)-1)]
		}
	}
	if m.last != nil {
		*m.last = description{from, formats, out}
	}
	return out, nil
}

// told sends the notes and warnings of a response.
func (c *session) told(r *weirv1.RunQueryResponse) {
	if !c.settings.quiet() {
		for _, note := range r.GetNotes() {
			c.notice("NOTICE", "00000", note)
		}
	}
	for _, view := range r.GetIncomplete() {
		c.notice("WARNING", warning, view.GetMessage()+"; run weir why "+view.GetPipeline())
	}
	if n := r.GetRejectedRows(); n > 0 {
		c.notice("WARNING", warning, fmt.Sprintf("%d input records were skipped; first error: %s", n, r.GetReason()))
	}
}

func (a *answer) close() {
	if a != nil {
		a.stop(nil)
		for range a.portions { // unblocks the sender
			continue
		}
	}
}

func rowDescription(columns []column) *pgproto3.RowDescription {
	m := &pgproto3.RowDescription{}
	for _, c := range columns {
		m.Fields = append(m.Fields, pgproto3.FieldDescription{Name: []byte(c.name), DataTypeOID: c.OID, DataTypeSize: c.Size, TypeModifier: c.modifier, Format: c.format})
	}
	return m
}

// send sends at most the given number of rows, or all rows for 0. It reports whether the result is complete.
func (c *session) send(a *answer, most int) (done bool, err error) {
	rows := &rowWriter{columns: a.columns, zone: c.zone(), types: c.types}
	for n := 0; ; n++ {
		for len(a.rows) == 0 {
			if !a.ready {
				c.reader.watch() // a cursor waits again after other messages
			}
			portion, more := <-a.portions
			if !more {
				return true, a.failure
			}
			c.told(portion)
			a.rows = portion.GetRows()
		}
		if most > 0 && n == most {
			return false, nil
		}
		row, err := rows.row(a.rows[0])
		if err != nil {
			return true, err
		}
		if a.copy != nil {
			c.backend.Send(a.copy.data(row.Values))
		} else {
			c.backend.Send(row)
		}
		c.unsent += len(a.rows[0])
		a.rows, a.sent = a.rows[1:], a.sent+1
		if c.unsent >= flushBytes {
			if err := c.flush(); err != nil {
				return true, &gone{err}
			}
		}
	}
}

// gone is a connection error, which cannot be reported to the client.
type gone struct{ error }

func (g *gone) Unwrap() error { return g.error }
