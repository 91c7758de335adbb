package postgres

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// SinkConfig configures a sink.
type SinkConfig struct {
	Server      Server
	Table       Name
	Schema      *schema.Schema // of the input rows
	Key         []string       // the upsert key; nil means append-only
	Guarantee   connector.Guarantee
	Grouped     bool // see connector.SinkPlan
	ProtectRows bool // see database.ProtectRowsField
	CreateTable bool
	// ExactNumbers is the value of database.ExactNumbersField.
	ExactNumbers bool
	// Marks is the table in which each writer records its last published checkpoint, in the same transaction as the rows.
	Marks Name
	// ConflictTimeout is the value of database.ConflictTimeoutField.
	ConflictTimeout time.Duration
	// RoundedColumns is the value of database.RoundedColumnsField.
	RoundedColumns []string
	// ExactKeys is the value of database.ExactKeysField.
	ExactKeys bool
	// PaddedColumns is the value of database.PaddedColumnsField.
	PaddedColumns []string
}

// NewSink returns a sink that connects on first use.
func NewSink(cfg SinkConfig) (*database.Sink, error) {
	marks, err := cfg.Marks.Quoted(quote)
	if err = errors.Join(err, cfg.Table.Check()); err != nil {
		return nil, err
	}
	pin := new(tablePin)
	return database.NewSink(database.SinkConfig{Table: "table " + string(cfg.Table), Pin: pin, Schema: cfg.Schema, Key: cfg.Key, Guarantee: cfg.Guarantee, Grouped: cfg.Grouped, Log: cfg.Server.Log,
		ProtectRows: cfg.ProtectRows, RoundedColumns: cfg.RoundedColumns, ConflictTimeout: cfg.ConflictTimeout, CheckpointTable: string(cfg.Marks), Link: func() database.Link { return &link{linkConn: &linkConn{}, cfg: &cfg, marks: marks, pin: pin} }})
}

// link is a connection of a sink.
type link struct {
	*linkConn
	cfg         *SinkConfig
	marks       string // quoted
	table       *table
	pin         *tablePin // nil in a mirror
	recheckedAt time.Time // see checkRows
	// mirrors is set for a table of a mirror, whose input can have generated columns, and deletes without a key.
	mirrors bool
}

// linkConn is the connection, which the links of a commit group share.
type linkConn struct{ conn *pgconn.PgConn }

// Join implements database.Joiner.
func (l *link) Join(other database.Link) {
	l.Close()
	l.linkConn = other.(*link).linkConn
}

// Relation implements database.Joiner.
func (l *link) Relation() database.Relation { return l.table.foreignKeys() }

// InferType implements database.TypeInferrer.
func (l *link) InferType(f *schema.Field) (schema.Type, error) {
	c, err := l.table.find(f)
	if err != nil {
		return schema.Type{}, err
	}
	return inferType(c.kind, c), nil
}

// Open connects and reads the table's definition, unless that was already done.
func (l *link) Open(ctx context.Context) error {
	if l.conn != nil && !l.conn.IsClosed() {
		return nil
	}
	l.conn = nil
	server := &l.cfg.Server
	c, err := server.connect(ctx, nil)
	if err != nil {
		return err
	}
	if l.table == nil {
		t, err := l.describe(ctx, c)
		if err == nil {
			err = l.rights(ctx, c, t)
		}
		if err != nil {
			hangUp(c)
			return err
		}
		l.table = t
	}
	l.conn = c
	return nil
}

// rights returns an error if the user lacks a required privilege.
func (l *link) rights(ctx context.Context, c *pgconn.PgConn, t *table) error {
	needed := []string{"INSERT"}
	if len(l.cfg.Key) > 0 {
		needed = append(needed, "SELECT", "UPDATE", "DELETE")
	}
	for _, right := range needed {
		has := "has_any_column_privilege"
		if right == "DELETE" {
			has = "has_table_privilege"
		}
		rows, err := query(ctx, c, "SELECT "+has+"($1::int8::oid, $2)", t.oid, right)
		if err != nil {
			return l.cfg.Server.explain(err)
		}
		if string(rows[0][0]) != "t" {
			return connector.Permanentf(nil, "user %q lacks the %s privilege on table %s; run GRANT %s ON %s TO %s", l.cfg.Server.User, right, t.name, right, t.name, quote(l.cfg.Server.User))
		}
	}
	return nil
}

// Close disconnects and keeps the planned statements.
func (l *link) Close() {
	hangUp(l.conn)
	l.conn = nil
}

// Plan has the database validate the statements before any rows are written.
func (l *link) Plan(ctx context.Context, rows *schema.Schema) (database.Statements, error) {
	s, err := newStatements(l, rows, l.cfg.Key)
	if err != nil {
		return nil, err
	}
	validate := func() (err error) {
		if _, err = l.conn.Prepare(ctx, "", s.insert, nil); err == nil && s.remove != "" {
			_, err = l.conn.Prepare(ctx, "", s.remove, nil)
		}
		return err
	}
	if l.conn.TxStatus() == noTransaction {
		err = inTransaction(ctx, l.conn, beginWrite, validate)
	} else {
		err = validate()
	}
	if err != nil {
		return nil, l.cfg.Server.explain(err)
	}
	return s, nil
}

const marksColumns = "(writer text PRIMARY KEY, checkpoint int8 NOT NULL, at timestamptz NOT NULL DEFAULT now())"

// MakeMarks creates the checkpoint table if it does not exist.
func (l *link) MakeMarks(ctx context.Context) error {
	denied, err := createIfMissing(ctx, l.conn, l.marks, marksColumns)
	if denied {
		return connector.Permanentf(err, "user %q cannot create the checkpoint table %s; have an administrator run: CREATE TABLE %s %s; GRANT SELECT, INSERT, UPDATE ON %s TO %s",
			l.cfg.Server.User, l.cfg.Marks, l.marks, marksColumns, l.marks, quote(l.cfg.Server.User))
	}
	return l.cfg.Server.explain(err)
}

// Mark records a writer's checkpoint, unless that or a later checkpoint is already recorded.
func (l *link) Mark(ctx context.Context, writer string, checkpoint uint64) (newer bool, err error) {
	tag, err := l.conn.ExecParams(ctx, "INSERT INTO "+l.marks+" AS m (writer, checkpoint) VALUES ($1, $2::int8) "+
		"ON CONFLICT (writer) DO UPDATE SET checkpoint = EXCLUDED.checkpoint, at = now() WHERE m.checkpoint < EXCLUDED.checkpoint",
		[][]byte{[]byte(writer), strconv.AppendUint(nil, checkpoint, 10)}, nil, nil, nil).Close()
	return tag.RowsAffected() > 0, l.cfg.Server.explain(err)
}

// Begin opens a transaction.
func (l *link) Begin(ctx context.Context) error {
	return l.Run(ctx, beginWrite+"; SET CONSTRAINTS ALL IMMEDIATE")
}

// Run executes a statement that returns no rows.
func (l *link) Run(ctx context.Context, sql string) error {
	return l.cfg.Server.explain(run(ctx, l.conn, sql))
}

// Refusal returns the reason why the database rejected a row, or nil if the error has another cause.
func (l *link) Refusal(err error) error { return refusal(err) }
