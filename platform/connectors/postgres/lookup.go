package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// asked is a connection that looks up rows of a table by key columns, which need not be unique.
type asked struct {
	cfg   ScanConfig
	conn  *pgconn.PgConn
	sql   string
	table *table
	rows  *rowReader

	keys   []*encoder
	values [][]byte
	types  []uint32
}

// NewLookup returns a lookup that connects on first use.
func NewLookup(cfg ScanConfig) *database.Lookup {
	return &database.Lookup{Table: "table " + string(cfg.Table), Log: cfg.Server.Log, Link: &asked{cfg: cfg}}
}

// Open connects and reads the table's definition.
func (l *asked) Open(ctx context.Context, keys *schema.Schema) (*database.RowReader, error) {
	if l.conn != nil && !l.conn.IsClosed() {
		return l.rows.RowReader, nil
	}
	l.conn = nil
	server := &l.cfg.Server
	c, err := server.connect(ctx, nil)
	if err != nil {
		return nil, err
	}
	if l.table, err = server.describe(ctx, c, l.cfg.Table); err == nil {
		l.rows, err = newRowReader(l.table, l.cfg.Schema, nil, l.cfg.ExactFloats, l.cfg.ExactNumbers)
	}
	if err == nil {
		err = l.plan(keys)
	}
	if err != nil {
		hangUp(c)
		return nil, err
	}
	l.conn = c
	return l.rows.RowReader, nil
}

func (l *asked) plan(keys *schema.Schema) error {
	l.keys, l.values, l.types = nil, nil, nil
	var arrays, same []string
	for i, name := range l.cfg.Key {
		f := keys.Fields[i]
		f.Name = name
		c, err := l.table.find(&f)
		if err != nil {
			return err
		}
		l.keys, l.values, l.types = append(l.keys, newEncoder(&f.Type, c.kind)), append(l.values, nil), append(l.types, textsOID)
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", i+1))
		same = append(same, fmt.Sprintf("t.%s = r.c%d::%s", c.kind.operand(name), i+1, c.kind.name))
	}
	var columns []string
	for _, name := range l.cfg.Schema.Names() {
		columns = append(columns, "t."+quote(name))
	}
	l.sql = fmt.Sprintf("SELECT %s, r.n FROM unnest(%s) WITH ORDINALITY AS r(%s, n) JOIN %s AS t ON %s", strings.Join(columns, ", "), strings.Join(arrays, ", "), numbered(len(arrays)), l.table.name, strings.Join(same, " AND "))
	return nil
}

// Find returns the rows of some keys.
func (l *asked) Find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	for i, k := range l.keys {
		l.values[i] = k.texts(l.values[i][:0], &keys.Columns[i], some)
	}
	found := execute(ctx, l.conn, l.sql, l.values, l.types, []int16{1})
	if found.Err != nil {
		return l.cfg.Server.explain(found.Err)
	}
	width := len(l.rows.Columns)
	for _, values := range found.Rows {
		n, err := strconv.Atoi(string(values[width]))
		if err != nil || n < 1 || n > len(some) {
			return fmt.Errorf("%w: unexpected row number %q", errMessage, values[width])
		}
		give(some[n-1], values[:width])
	}
	return nil
}

// Refusal returns a reason if the error means that a key is not a valid value for its column, and nil otherwise.
func (l *asked) Refusal(err error) error { return refusal(err) }

// Close ends the connection.
func (l *asked) Close() {
	hangUp(l.conn)
	l.conn = nil
}
