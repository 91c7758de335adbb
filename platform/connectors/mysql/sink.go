package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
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
	// ExactNumbers is the value of database.ExactNumbersField.
	ExactNumbers bool
	// ExactTimes is the value of exactTimesField.
	ExactTimes bool
}

// NewSink returns a sink that connects on first use.
func NewSink(cfg SinkConfig) (*database.Sink, error) {
	if err := errors.Join(cfg.Marks.Check(), cfg.Table.Check()); err != nil {
		return nil, err
	}
	return database.NewSink(database.SinkConfig{Table: "table " + string(cfg.Table), Schema: cfg.Schema, Key: cfg.Key, Guarantee: cfg.Guarantee, Grouped: cfg.Grouped, Log: cfg.Server.Log,
		ProtectRows: cfg.ProtectRows, RoundedColumns: cfg.RoundedColumns, ConflictTimeout: cfg.ConflictTimeout, CheckpointTable: string(cfg.Marks), Link: func() database.Link { return &link{linkConn: &linkConn{}, cfg: &cfg} }})
}

// link is a connection of a sink.
type link struct {
	*linkConn
	cfg         *SinkConfig
	table       *table
	recheckedAt time.Time // see checkRows
	// mirrors is set for a table of a mirror, whose input can have generated columns, and deletes without a key.
	mirrors bool
}

// linkConn is the connection, which the links of a commit group share.
type linkConn struct {
	conn         *conn
	within       bool   // a transaction
	transactions uint64 // that were started
}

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
	return c.inferType(), nil
}

// Open connects and reads the table's definition, unless that was already done.
func (l *link) Open(ctx context.Context) error {
	if l.conn != nil && !l.conn.broken {
		return nil
	}
	l.Close()
	server := &l.cfg.Server
	c, err := server.connect(ctx)
	if err != nil {
		return err
	}
	if _, err = c.run(ctx, writeIsolation); err == nil && l.table == nil {
		l.table, err = l.describe(ctx, c)
	}
	if err == nil && l.cfg.Guarantee == connector.ExactlyOnce && !l.table.atomic {
		err = connector.Permanentf(nil, "table %s uses the engine %s, which does not support transactions; run ALTER TABLE %s ENGINE = InnoDB, or use %s", l.table.name, l.table.engine, l.table.name, connector.AtLeastOnce)
	}
	if err != nil {
		c.hangUp()
		return server.explain(err)
	}
	l.conn = c
	return nil
}

// Close disconnects and keeps the planned statements.
func (l *link) Close() {
	l.conn.hangUp()
	l.conn, l.within = nil, false
}

// Plan has the server validate the statements before any rows are written.
func (l *link) Plan(ctx context.Context, rows *schema.Schema) (database.Statements, error) {
	s, err := newStatements(l, rows, l.cfg.Key)
	if err != nil {
		return nil, err
	}
	nothing := "(" + strings.TrimSuffix(strings.Repeat("NULL, ", len(rows.Fields)), ", ") + ")"
	rights := "INSERT"
	err = l.conn.check(ctx, s.insert+nothing+s.replace)
	if err == nil && s.key != nil {
		rights = "SELECT, INSERT, UPDATE, DELETE"
		err = l.conn.check(ctx, s.remove+s.names[0]+" = NULL")
	}
	switch numberOf(err) {
	case tableDenied, columnDenied:
		return nil, connector.Permanentf(err, "user %q is not allowed to write to table %s; run %s (%v)", l.cfg.Server.User, l.table.name, l.cfg.Server.grant(rights, l.table), err)
	}
	return s, l.cfg.Server.explain(err)
}

const (
	marksColumns = "(writer VARCHAR(190) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PRIMARY KEY, checkpoint BIGINT UNSIGNED NOT NULL, " +
		"changed TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP) ENGINE = InnoDB"
	longestWriter = 190
)

func (l *link) marks() string {
	name, _ := l.cfg.Marks.Quoted(quote) // it was checked
	return name
}

// MakeMarks creates the checkpoint table if it does not exist.
func (l *link) MakeMarks(ctx context.Context) error {
	server, marks := &l.cfg.Server, l.marks()
	if err := l.conn.check(ctx, "SELECT writer, checkpoint FROM "+marks); err == nil || l.conn.broken {
		return server.explain(err)
	}
	_, err := l.conn.run(ctx, "CREATE TABLE IF NOT EXISTS "+marks+" "+marksColumns)
	if numberOf(err) == tableDenied {
		return connector.Permanentf(err, "user %q cannot create the checkpoint table %s; have an administrator run: CREATE TABLE %s %s; GRANT SELECT, INSERT, UPDATE ON %s TO %s",
			server.User, l.cfg.Marks, marks, marksColumns, marks, text(server.User))
	}
	return server.explain(err)
}

// Mark records a writer's checkpoint, unless that or a later checkpoint is already recorded.
func (l *link) Mark(ctx context.Context, writer string, checkpoint uint64) (newer bool, err error) {
	changed, err := l.conn.run(ctx, fmt.Sprintf("INSERT INTO %s (writer, checkpoint) VALUES (%s, %d) ON DUPLICATE KEY UPDATE checkpoint = GREATEST(checkpoint, VALUES(checkpoint))",
		l.marks(), text(database.Short(writer, longestWriter)), checkpoint))
	return changed > 0, l.cfg.Server.explain(err)
}

// Begin opens a transaction.
func (l *link) Begin(ctx context.Context) error {
	l.within = true
	l.transactions++
	return l.Run(ctx, "START TRANSACTION")
}

// Run executes a statement that returns no rows.
func (l *link) Run(ctx context.Context, sql string) error {
	if sql == "COMMIT" || sql == "ROLLBACK" {
		l.within = false
	}
	_, err := l.conn.run(ctx, sql)
	return l.cfg.Server.explain(err)
}

// refusals are the errors that a single row causes although their SQLSTATE does not indicate it.
var refusals = map[uint16]bool{
	1300: true,             // an invalid character string
	1364: true,             // a column without a default
	1366: true,             // a value of another type
	1265: true,             // a truncated value
	3140: true,             // invalid JSON
	3819: true,             // CHECK of MySQL
	4025: true,             // CHECK of MariaDB
	1118: true,             // a row that is too large
	1369: true,             // CHECK OPTION of a view
	1526: true,             // no partition for the value
	1643: true, 1644: true, // SIGNAL in a trigger, with any SQLSTATE
	1367: true, unconvertibleString: true, impossibleConversion: true, illegalCollationMix: true, // a value that cannot be converted
	3751: true, 3752: true, 3903: true, 3904: true, 3907: true, // a value that does not fit a functional index
	3905: true, 3906: true, 3908: true, // a value that does not fit a multi-valued index
	1390: true, 1411: true, 1525: true, 1292: true, 1264: true, 1406: true, 1416: true,
}

// Refusal returns the reason why the database rejected a row, or nil if the error has another cause.
func (l *link) Refusal(err error) error {
	if errors.Is(err, mysql.ErrPktTooLarge) {
		return errors.New("the row exceeds the server's max_allowed_packet; increase that setting")
	}
	if database.IsInexact(err) || errors.Is(err, errAmbiguousTime) {
		return err
	}
	var e *mysql.MySQLError
	if !errors.As(err, &e) {
		return nil
	}
	switch state := string(e.SQLState[:2]); {
	case state == "22", state == "23", state == "45", refusals[e.Number]: // values, constraints, SIGNAL of triggers
	default:
		return nil
	}
	if e.Number == outOfRange && strings.Contains(e.Message, collisionMark) {
		return database.ErrKeyCollision
	}
	if e.Number == outOfRange && strings.Contains(e.Message, foreignMark) {
		return database.Conflict{Err: errors.New("the database rejected the row: a row with a different key has the same value in a unique index"), Unique: true}
	}
	why := errors.New("the database rejected the row: " + e.Message)
	if e.Number == duplicateEntry || e.Number == rowIsReferenced || e.Number == noReferencedRow {
		return database.Conflict{Err: why, Unique: e.Number == duplicateEntry}
	}
	return why
}
