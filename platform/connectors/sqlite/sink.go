package sqlite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// SinkConfig configures a sink.
type SinkConfig struct {
	File        File
	Table       string
	Schema      *schema.Schema // of the input
	Key         []string       // the upsert key; nil means append-only
	Guarantee   connector.Guarantee
	ProtectRows bool // see database.ProtectRowsField
	// Marks is the table in which each writer records its last published checkpoint, in the same transaction as its
	// rows.
	Marks string
}

// Sink writes a table.
type Sink struct {
	*database.Sink
	cfg *SinkConfig
}

// NewSink returns a sink. It opens the file on first use.
func NewSink(cfg SinkConfig) (*Sink, error) {
	s, err := database.NewSink(database.SinkConfig{Table: "table " + cfg.Table, Schema: cfg.Schema, Key: cfg.Key, Guarantee: cfg.Guarantee, Log: cfg.File.Log,
		ProtectRows: cfg.ProtectRows, CheckpointTable: cfg.Marks, Link: func() database.Link { return &link{cfg: &cfg} }})
	return &Sink{s, &cfg}, err
}

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	hooks := s.Sink.Hooks()
	hooks.Try = s.Try
	return hooks
}

// Try implements connector.SinkHooks.Try. It creates neither the file nor the table.
func (s *Sink) Try(ctx context.Context) (saw string, err error) {
	path, err := s.cfg.File.resolve()
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		if info, err := os.Stat(filepath.Dir(path)); err != nil || !info.IsDir() {
			return "", connector.Permanentf(err, "the parent directory %s does not exist", filepath.Dir(path))
		}
		return "the file will be created with the first rows", nil
	}
	c, err := s.cfg.File.open(ctx, false)
	if err != nil {
		return "", err
	}
	defer c.hangUp()
	t, err := c.describe(s.cfg.Table)
	if err != nil {
		return "", s.cfg.File.explain(err)
	}
	if t == nil {
		return "the file exists; the table will be created with the first rows", nil
	}
	return fmt.Sprintf("the table exists with columns %s", strings.Join(t.columns, ", ")), (&link{cfg: s.cfg, table: t}).fits(s.cfg.Schema)
}

// link is a connection of a sink.
type link struct {
	cfg   *SinkConfig
	conn  *conn
	table *table
	// mustExist prevents the creation of the file and the table.
	mustExist bool
}

// Open opens the file and looks up the table, unless that was already done. It creates both if they do not exist.
func (l *link) Open(ctx context.Context) error {
	if l.conn != nil {
		return nil
	}
	c, err := l.cfg.File.open(ctx, !l.mustExist)
	if err != nil {
		return err
	}
	defer c.interrupt(ctx)()
	if l.table, err = c.describe(l.cfg.Table); err == nil && l.table == nil {
		if l.mustExist {
			c.hangUp()
			return connector.Permanentf(nil, "table %s does not exist in %s", l.cfg.Table, l.cfg.File.Path)
		}
		if err = c.Exec(creation(l.cfg.Table, l.cfg.Schema, l.cfg.Key)); err == nil {
			l.table, err = c.describe(l.cfg.Table)
		}
	}
	if err == nil {
		err = errors.Join(c.Exec(createProbe), c.createCollisionFunction())
	}
	if err != nil {
		c.hangUp()
		return l.cfg.File.explain(err)
	}
	l.conn = c
	return nil
}

// Close closes the file and keeps the planned statements.
func (l *link) Close() {
	l.conn.hangUp()
	l.conn = nil
}

// fits checks that the table accepts rows of a schema.
func (l *link) fits(rows *schema.Schema) error {
	if err := l.table.check(rows); err != nil {
		return err
	}
	for _, name := range l.table.needed {
		if !has(rows.Names(), name) {
			return connector.Permanentf(nil, "table %s requires a value for column %s, which has no default", l.table.name, name)
		}
	}
	if key := l.cfg.Key; len(key) > 0 && !l.table.keyed(key) {
		return connector.Permanentf(nil, "upserts require table %s to have a primary key or unique index whose columns are exactly (%s); run CREATE UNIQUE INDEX weir ON %s (%s)",
			l.table.name, strings.Join(key, ", "), quote(l.table.name), database.QuoteAll(key, quote))
	}
	return nil
}

// Plan prepares the statements for rows of a schema.
func (l *link) Plan(_ context.Context, rows *schema.Schema) (database.Statements, error) {
	if err := l.fits(rows); err != nil {
		return nil, err
	}
	s := &statements{link: l}
	var set []string
	for i := range rows.Fields {
		name := rows.Fields[i].Name
		s.columns = append(s.columns, &exactBinder{codec: newCodec(&rows.Fields[i]), name: name})
		if !slices.Contains(l.cfg.Key, name) {
			set = append(set, quote(name)+" = excluded."+quote(name))
		}
	}
	into, verb := quote(l.table.name), "INSERT"
	if l.table.rollsBack { // which would end the sink's transaction
		verb = "INSERT OR ABORT"
	}
	s.insert = fmt.Sprintf("%s INTO %s (%s) VALUES (%s)", verb, into, database.QuoteAll(rows.Names(), quote), strings.TrimSuffix(strings.Repeat("?, ", len(rows.Fields)), ", "))
	if len(l.cfg.Key) == 0 {
		return s, nil
	}
	var where []string
	for _, name := range l.cfg.Key {
		at := rows.Index(name)
		if at < 0 {
			return nil, connector.Permanentf(nil, "the input columns %s do not include the key column %s", rows, name)
		}
		s.key, where = append(s.key, at), append(where, l.table.hasKey(name, len(where)+1))
	}
	s.insert += " ON CONFLICT (" + database.QuoteAll(l.cfg.Key, quote) + ") DO " + l.table.onConflict(l.cfg.Key, set)
	s.remove = "DELETE FROM " + into + " WHERE " + strings.Join(where, " AND ")
	return s, nil
}

// MakeMarks creates the checkpoint table if it does not exist.
func (l *link) MakeMarks(ctx context.Context) error {
	return l.Run(ctx, "CREATE TABLE IF NOT EXISTS "+quote(l.cfg.Marks)+" (writer TEXT PRIMARY KEY, checkpoint INTEGER NOT NULL, changed TEXT NOT NULL DEFAULT CURRENT_TIMESTAMP)")
}

// Mark records a writer's checkpoint, unless that or a later checkpoint is already recorded.
func (l *link) Mark(ctx context.Context, writer string, checkpoint uint64) (newer bool, err error) {
	defer l.conn.interrupt(ctx)()
	name := quote(l.cfg.Marks)
	rows, err := l.conn.all("INSERT INTO "+name+" (writer, checkpoint) VALUES (?1, CAST(?2 AS INTEGER)) "+
		"ON CONFLICT (writer) DO UPDATE SET checkpoint = excluded.checkpoint, changed = CURRENT_TIMESTAMP WHERE checkpoint < excluded.checkpoint RETURNING 1", writer, fmt.Sprint(checkpoint))
	return len(rows) > 0, l.cfg.File.explain(err)
}

// Begin starts a transaction and locks the file for it.
func (l *link) Begin(ctx context.Context) error { return l.Run(ctx, "BEGIN IMMEDIATE") }

// Run executes a statement that returns no rows. It waits for other programs that have locked the file.
func (l *link) Run(ctx context.Context, sql string) error {
	defer l.conn.interrupt(ctx)()
	return outage.Retry(ctx, l.cfg.File.Log, "write to "+l.cfg.File.Path, func() error {
		return l.cfg.File.explain(l.conn.Exec(sql))
	})
}

// Refusal returns the reason why a row was rejected, or nil if the error has another cause.
func (l *link) Refusal(err error) error {
	if errors.Is(err, database.ErrKeyCollision) {
		return database.ErrKeyCollision
	}
	var changed affinityError
	if errors.As(err, &changed) {
		return changed
	}
	var code sqlite3.ErrorCode
	invalid := errors.As(err, &code) && (code == sqlite3.CONSTRAINT || code == sqlite3.MISMATCH || code == sqlite3.TOOBIG)
	if !invalid && !errors.As(err, new(evaluationError)) {
		return nil
	}
	var fault *connector.Fault
	if errors.As(err, &fault) {
		err = fault.Err
	}
	return errors.New("the database rejected the row: " + message(err))
}

// evaluationError is the failure of an expression for one row, in an index, a constraint, a generated column or a trigger.
type evaluationError struct{ error }

func (e evaluationError) Unwrap() error { return e.error }

// statements write rows of one schema.
type statements struct {
	link           *link
	insert, remove string
	columns        []*exactBinder
	key            []int // column indexes in the schema; nil means append-only

	of        *conn // on which they are prepared
	add, take *sqlite3.Stmt
}

func (s *statements) prepare() (err error) {
	c := s.link.conn
	if c == nil {
		return fmt.Errorf("cannot write to %s: the file is closed", s.link.cfg.File.Path)
	}
	if s.of == c {
		return nil
	}
	for _, b := range s.columns {
		b.affinity, b.store, b.load = s.link.table.affinity(b.name), nil, nil
	}
	if s.add, _, err = c.Prepare(s.insert); err == nil && s.remove != "" {
		s.take, _, err = c.Prepare(s.remove)
	}
	if err == nil {
		s.of = c
	}
	return err
}

// Write writes rows with distinct keys.
func (s *statements) Write(ctx context.Context, b *batch.Batch, rows []int32) error {
	if err := s.prepare(); err != nil {
		return s.link.cfg.File.explain(err)
	}
	alone := s.of.GetAutocommit()
	if alone {
		if err := s.link.Begin(ctx); err != nil {
			return err
		}
	}
	defer s.of.interrupt(ctx)()
	for _, row := range rows {
		if err := s.write(b, int(row)); err != nil {
			if alone {
				s.of.SetInterrupt(context.Background())
				_ = s.of.Exec("ROLLBACK")
			} else if errors.Is(err, sqlite3.CONSTRAINT) && s.of.GetAutocommit() {
				return connector.Permanentf(nil, "a trigger on table %s rolled back the sink's transaction (%s); use ABORT instead of ROLLBACK in the trigger, "+
					"so that only the row is rejected", s.link.table.name, message(err))
			}
			return s.link.cfg.File.explain(err)
		}
	}
	if alone {
		return s.link.Run(ctx, "COMMIT")
	}
	return nil
}

func (s *statements) write(b *batch.Batch, row int) error {
	if batch.TakesBack(b.Kind(row)) && s.key != nil {
		for i, at := range s.key {
			if err := s.columns[at].bindExact(s.take, i+1, &b.Columns[at], row); err != nil {
				return err
			}
		}
		return s.exec(s.take, s.remove)
	}
	for i, c := range s.columns {
		if err := c.bindExact(s.add, i+1, &b.Columns[i], row); err != nil {
			return err
		}
	}
	s.of.collided = false
	if err := s.exec(s.add, s.insert); err != nil || !s.of.collided {
		return err
	}
	return database.ErrKeyCollision
}

// exec runs a statement for one row. SQLite has the same error code for a failed expression as for a statement that a schema
// change has invalidated, but only the latter cannot be prepared again.
func (s *statements) exec(prepared *sqlite3.Stmt, sql string) error {
	err := prepared.Exec()
	if !errors.Is(err, sqlite3.ERROR) {
		return err
	}
	again, _, invalid := s.of.Prepare(sql)
	if invalid != nil {
		return invalid
	}
	_ = again.Close() // it has not run
	return evaluationError{err}
}
