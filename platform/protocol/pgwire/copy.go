package pgwire

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// copying formats rows for COPY. It reuses its buffer.
type copying struct {
	*syntax.Copy
	line []byte
}

func (c *session) copies(s *dialect.Statement) (*meaning, error) {
	read, bad := s.Copy()
	if bad != nil {
		return nil, refusalAt(notSupported, bad, s.Offset)
	}
	m, err := c.understand(&dialect.Statement{Source: read.Query}, nil)
	if err != nil {
		return nil, err
	}
	if m.command != nil || m.fetch != nil || m.copy != nil {
		return nil, &refusal{code: syntaxError, text: "COPY requires a table or a query"}
	}
	m.copy = &copying{Copy: read}
	return m, nil
}

// copied sends the rows of a query as lines.
func (c *session) copied(m *meaning) error {
	a, err := c.ask(m, nil)
	if err != nil {
		return err
	}
	defer a.close()
	c.backend.Send(&pgproto3.CopyOutResponse{ColumnFormatCodes: make([]uint16, len(a.columns))})
	a.copy = m.copy
	if m.copy.Header {
		names := make([][]byte, len(a.columns))
		for i := range names {
			names[i] = []byte(a.columns[i].name)
		}
		c.backend.Send(m.copy.data(names))
	}
	if _, err := c.send(a, 0); err != nil {
		return err
	}
	c.backend.Send(&pgproto3.CopyDone{})
	c.backend.Send(&pgproto3.CommandComplete{CommandTag: fmt.Appendf(nil, "COPY %d", a.sent)})
	return nil
}

// data formats a row as a line. The result is valid until the next call.
func (w *copying) data(values [][]byte) *pgproto3.CopyData {
	w.line = w.line[:0]
	for i, v := range values {
		if i > 0 {
			w.line = append(w.line, w.Delimiter...)
		}
		switch {
		case v == nil:
			w.line = append(w.line, w.Null...)
		case w.CSV:
			w.csv(v)
		default:
			w.plain(v)
		}
	}
	w.line = append(w.line, '\n')
	return &pgproto3.CopyData{Data: w.line}
}

func (w *copying) csv(v []byte) {
	const endOfData = `\.`
	if string(v) != w.Null && string(v) != endOfData && !bytes.ContainsAny(v, "\"\r\n"+w.Delimiter) {
		w.line = append(w.line, v...)
		return
	}
	w.line = append(w.line, '"')
	w.line = append(w.line, strings.ReplaceAll(string(v), `"`, `""`)...)
	w.line = append(w.line, '"')
}

func (w *copying) plain(v []byte) {
	for _, b := range v {
		switch {
		case b == '\n':
			w.line = append(w.line, `\n`...)
		case b == '\r':
			w.line = append(w.line, `\r`...)
		case b == '\t':
			w.line = append(w.line, `\t`...)
		case b == '\\', b == w.Delimiter[0]:
			w.line = append(w.line, '\\', b)
		default:
			w.line = append(w.line, b)
		}
	}
}
