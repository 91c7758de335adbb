package mysql

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// questionKeys is the number of keys per query. Each key has its own SELECT, so that the server uses an index regardless of the column's
// collation.
const questionKeys = 200

// asked is a connection that looks up rows of a table by key columns, which need not be unique.
type asked struct {
	cfg  ScanConfig
	conn *conn
	rows *database.RowReader

	columns string // the select list
	from    string
	names   []string // of the key, quoted
	keys    []*encoder
	sql     []byte
}

// NewLookup returns a lookup that connects on first use.
func NewLookup(cfg ScanConfig) *database.Lookup {
	return &database.Lookup{Table: "table " + string(cfg.Table), Log: cfg.Server.Log, Link: &asked{cfg: cfg}}
}

// Open connects and reads the table's definition.
func (l *asked) Open(ctx context.Context, keys *schema.Schema) (*database.RowReader, error) {
	if l.conn != nil && !l.conn.broken {
		return l.rows, nil
	}
	l.Close()
	server := &l.cfg.Server
	c, err := server.connect(ctx)
	if err != nil {
		return nil, err
	}
	t, err := server.describe(ctx, c, l.cfg.Table)
	if err == nil {
		err = l.plan(t, keys)
	}
	if err != nil {
		c.hangUp()
		return nil, err
	}
	l.conn = c
	return l.rows, nil
}

func (l *asked) plan(t *table, keys *schema.Schema) error {
	rows, columns, err := newRowReader(t, l.cfg.Schema, nil, l.cfg.ExactFloats)
	if err != nil {
		return err
	}
	l.names, l.keys = nil, nil
	for i, name := range l.cfg.Key {
		f := keys.Fields[i]
		f.Name = name
		c := t.column(name)
		if c == nil {
			return database.NoColumn(t.name, name, t.names())
		}
		l.names, l.keys = append(l.names, quote(name)), append(l.keys, newEncoder(&f.Type, c))
	}
	l.rows, l.columns, l.from = rows, reading(columns), " FROM "+t.name+" WHERE "
	return nil
}

// reading returns the select list for the columns.
func reading(columns []*column) string {
	read := make([]string, len(columns))
	for i, c := range columns {
		read[i] = c.read()
	}
	return strings.Join(read, ", ")
}

// Find returns the rows of some keys.
func (l *asked) Find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	for len(some) > 0 {
		n := min(len(some), questionKeys)
		if err := l.find(ctx, keys, some[:n], give); err != nil {
			return l.cfg.Server.explain(err)
		}
		some = some[n:]
	}
	return nil
}

func (l *asked) find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	l.sql = l.sql[:0]
	for i, key := range some {
		if i > 0 {
			l.sql = append(l.sql, " UNION ALL "...)
		}
		l.sql = append(strconv.AppendInt(append(l.sql, "SELECT "...), int64(i), 10), ", "...)
		l.sql = append(append(l.sql, l.columns...), l.from...)
		for j, e := range l.keys {
			if j > 0 {
				l.sql = append(l.sql, " AND "...)
			}
			l.sql = append(append(l.sql, l.names[j]...), " = "...)
			l.sql = e.key(l.sql, &keys.Columns[j], int(key))
		}
	}
	a, err := l.conn.ask(ctx, string(l.sql))
	if err != nil {
		return err
	}
	for {
		values, err := a.next()
		if errors.Is(err, io.EOF) {
			return a.rows.Close()
		}
		if err != nil {
			return err
		}
		n, err := strconv.Atoi(string(values[0]))
		if err != nil {
			return err
		}
		give(some[n], values[1:])
	}
}

// Refusal returns err if a key contains a character that its column's character set lacks. Other invalid keys are sent
// as NULL. If the statement is pure ASCII, the same errors come from the table's definition and must not be ignored.
func (l *asked) Refusal(err error) error {
	switch numberOf(err) {
	case illegalCollationMix, impossibleConversion, unconvertibleString:
		if utf8.RuneCount(l.sql) < len(l.sql) {
			return err
		}
	}
	return nil
}

// Close ends the connection.
func (l *asked) Close() {
	l.conn.hangUp()
	l.conn = nil
}
