package mysql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// ScanConfig configures a bounded read of a table.
type ScanConfig struct {
	Server Server
	Table  Name
	Schema *schema.Schema     // of the output rows
	Key    []string           // the scan order; nil means the primary key
	Splits int                // how many tasks can share the work
	Ranges []valuerange.Range // the values that the query accepts
	// ExactFloats is the value of database.ExactFloatsField.
	ExactFloats bool
	// OnChange is the value of database.OnChangeField.
	OnChange connector.LostPolicy
	// failOnOverflow is set for the snapshot of a source with database.FailOnOverflowField.
	failOnOverflow bool
	upsertKey      []string        // of a CDC source
	shared         *sharedSnapshot // nil if each reader has its own
	adHoc          bool            // see connector.Caller
}

// NewScan returns a source that connects when a split is opened.
func NewScan(cfg ScanConfig) *database.Scan {
	var group *database.ScanGroup
	if cfg.shared != nil {
		group = cfg.shared.group
	}
	name := "table " + string(cfg.Table)
	return &database.Scan{Table: name, Log: cfg.Server.Log, Count: cfg.Splits, Time: batch.NoTime,
		Resumption: database.NewResumption(name, cfg.OnChange, group, cfg.Schema.Names(), cfg.Key, cfg.Ranges, cfg.Server.Zone),
		Link: func() database.Ordered {
			if cfg.shared != nil {
				return &sharedScan{ordered: ordered{cfg: &cfg}}
			}
			return &ordered{cfg: &cfg}
		}}
}

// ordered is a connection that reads a table in key order.
type ordered struct {
	cfg    *ScanConfig
	conn   *conn
	key    []place
	sql    string // selects all rows, unordered
	width  int    // number of columns before the key columns
	answer *answer
	ranges []string // conditions that the query applies anyway
}

const beginSnapshot = "START TRANSACTION WITH CONSISTENT SNAPSHOT"

// Open connects, reads the table's current definition and starts a snapshot.
func (o *ordered) Open(ctx context.Context) (*database.RowReader, int64, error) {
	t, rows, err := o.describe(ctx)
	if err != nil {
		return nil, 0, err
	}
	_, err = o.conn.run(ctx, beginSnapshot)
	return rows, t.rows, o.cfg.Server.explain(err)
}

// describe connects, and plans the query for the table's current definition.
func (o *ordered) describe(ctx context.Context) (t *table, rows *database.RowReader, err error) {
	if o.conn, err = o.cfg.Server.connect(ctx); err != nil {
		return nil, nil, err
	}
	if t, err = o.cfg.Server.describe(ctx, o.conn, o.cfg.Table); err == nil {
		rows, err = o.plan(t, o.cfg.upsertKey)
	}
	return t, rows, err
}

// plan prepares the query, and returns a reader for its rows.
func (o *ordered) plan(t *table, key []string) (*database.RowReader, error) {
	rows, columns, err := newRowReader(t, o.cfg.Schema, key, o.cfg.ExactFloats)
	if err != nil {
		return nil, err
	}
	if o.cfg.failOnOverflow {
		for i := range columns {
			rows.FailOnOverflow(i)
		}
	}
	if o.key, err = t.order(o.cfg.Key); err != nil {
		return nil, err
	}
	keys := make([]string, len(o.key))
	for i, k := range o.key {
		keys[i] = k.read()
	}
	o.ranges = t.rangeConditions(o.cfg)
	o.sql, o.width = "SELECT "+reading(columns)+", "+strings.Join(keys, ", ")+" FROM "+t.name, len(columns)
	return rows, nil
}

// Ask queries the rows of a split after a key.
func (o *ordered) Ask(ctx context.Context, after []string, split, splits int) error {
	sql, err := o.query(after, split, splits)
	if err != nil {
		return err
	}
	// The result is read with the contexts of later calls.
	o.answer, err = o.conn.ask(context.WithoutCancel(ctx), sql)
	return o.cfg.Server.explain(err)
}

// query returns the statement of Ask.
func (o *ordered) query(after []string, split, splits int) (string, error) {
	where := slices.Clone(o.ranges)
	if splits > 1 {
		where = append(where, o.share(split, splits))
	}
	if after != nil {
		if len(after) != len(o.key) {
			return "", connector.Permanentf(nil, "the stored scan position %q does not match the key columns of table %s", after, o.cfg.Table)
		}
		where = append(where, o.behind(after))
	}
	sql := o.sql
	if len(where) > 0 {
		sql += " WHERE " + strings.Join(where, " AND ")
	}
	return sql + " ORDER BY " + o.places(), nil
}

// places returns the key's expressions, separated by commas.
func (o *ordered) places() string {
	sql := make([]string, len(o.key))
	for i, k := range o.key {
		sql[i] = k.sql
	}
	return strings.Join(sql, ", ")
}

// share returns a condition that selects the rows of a split by their key alone.
func (o *ordered) share(split, splits int) string {
	return fmt.Sprintf("CRC32(CONCAT_WS(',', %s)) %% %d = %d", o.places(), splits, split)
}

// behind returns the equivalent of (a, b) > (x, y) in a form for which servers use an index.
func (o *ordered) behind(after []string) string {
	sql := ""
	for i := len(after) - 1; i >= 0; i-- {
		name, value := o.key[i].sql, o.key[i].literal(after[i])
		if sql == "" {
			sql = name + " > " + value
		} else {
			sql = fmt.Sprintf("%s >= %s AND (%s > %s OR %s)", name, value, name, value, sql)
		}
	}
	return "(" + sql + ")"
}

// Next returns the next row.
func (o *ordered) Next() (values, key [][]byte, err error) {
	values, err = o.answer.next()
	if errors.Is(err, io.EOF) {
		return nil, nil, io.EOF
	}
	if err != nil {
		return nil, nil, o.cfg.Server.explain(err)
	}
	return values[:o.width], values[o.width:], nil
}

// Interrupt makes Next return when a context is done.
func (o *ordered) Interrupt(ctx context.Context) (stop func() bool) { return o.conn.interrupt(ctx) }

// Close closes the connection.
func (o *ordered) Close() {
	o.conn.hangUp()
	o.conn, o.answer = nil, nil
}
