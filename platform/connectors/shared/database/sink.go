package database

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Link is a connection to a sink's table. It is not safe for concurrent use. Its errors have passed through outage.Explain.
type Link interface {
	// Open connects and describes the table, unless that is already done.
	Open(ctx context.Context) error
	// Close closes the connection. Planned statements remain valid.
	Close()
	// Plan checks that the table accepts rows of a schema and returns the statements that write them. They survive
	// reconnects.
	Plan(ctx context.Context, rows *schema.Schema) (Statements, error)
	// MakeMarks creates the checkpoint table if it does not exist.
	MakeMarks(ctx context.Context) error
	// Mark records a writer's checkpoint in the open transaction. It returns false if that checkpoint or a later one is
	// already recorded.
	Mark(ctx context.Context, writer string, checkpoint uint64) (newer bool, err error)
	// Begin starts a transaction in which constraints are checked immediately.
	Begin(ctx context.Context) error
	// Run executes a statement that returns no rows.
	Run(ctx context.Context, sql string) error
	// Refusal returns the reason if err means that the database rejected a row, and nil otherwise.
	Refusal(err error) error
}

// Statements write rows of one schema.
type Statements interface {
	// Write writes the given rows of a batch, which have distinct keys. Outside a transaction it is atomic or idempotent.
	Write(ctx context.Context, b *batch.Batch, rows []int32) error
}

// SplitDeletes appends the rows that are deletes to one list, and the others to another.
func SplitDeletes(b *batch.Batch, rows, upserts, deletes []int32) (_, _ []int32) {
	for _, row := range rows {
		if batch.TakesBack(b.Kind(int(row))) {
			deletes = append(deletes, row)
		} else {
			upserts = append(upserts, row)
		}
	}
	return upserts, deletes
}

// TablePin provides the connector.SinkHooks with the same names.
type TablePin interface {
	TableID() string
	PinTable(earlier string) error
}

// SinkConfig configures a Sink.
type SinkConfig struct {
	Table       string         // for messages
	Schema      *schema.Schema // of the input rows
	Key         []string       // the upsert key; nil if rows are only appended
	Guarantee   connector.Guarantee
	Grouped     bool // see connector.SinkPlan
	ProtectRows bool // see ProtectRowsField
	// CheckpointTable is the name of the table that the link's Mark writes.
	CheckpointTable string
	ConflictTimeout time.Duration // see ConflictTimeoutField
	RoundedColumns  []string      // see RoundedColumnsField
	Log             *slog.Logger
	Link            func() Link // returns a new, unopened link
	Pin             TablePin    // nil if a name always refers to the same table
	// NewValidator can be nil. Its result rejects a row before the row becomes part of a checkpoint.
	NewValidator func() func(b *batch.Batch, row int) error
}

// Sink writes to a table. With exactly-once delivery, the rows of a checkpoint and the writer's checkpoint number are
// committed in one database transaction.
type Sink struct {
	cfg     SinkConfig
	widened atomic.Pointer[error] // see noteWidening

	mu   sync.Mutex // tasks publish concurrently with the writer
	to   target
	kept []*batch.Batch // the batches of the rows that Publish rejected last
	// repairs contains the last transaction of each writer whose repair is in progress; see confirmLoss.
	repairs map[connector.WriterID]uint64
	settled published // the last transaction that a Repeatable wrote

	postponed bool // the database was unavailable when the writer was opened
	joined    bool // to a group
	relation  Relation
	pending   *pendingTable // nil without OwnPending
}

// target is a link with the statements that write the sink's own rows.
type target struct {
	Link
	rows *schema.Schema
	own  Statements
	size statementSize
	// failure is the result of the last statement that wrote rows.
	failure error
}

func (t *target) open(ctx context.Context) error {
	err := t.Open(ctx)
	if err != nil || t.own != nil {
		return err
	}
	if t.own, err = t.Plan(ctx, t.rows); err != nil {
		t.own = nil
		t.Close()
	}
	return err
}

// NewSink returns a sink that connects on first use.
func NewSink(cfg SinkConfig) (*Sink, error) {
	if len(cfg.Key) > 0 {
		if _, err := batch.NewKeyer(cfg.Schema, cfg.Key); err != nil {
			return nil, err
		}
	}
	s := &Sink{cfg: cfg, repairs: map[connector.WriterID]uint64{}}
	s.to = s.target()
	return s, nil
}

func (s *Sink) target() target { return target{Link: s.cfg.Link(), rows: s.cfg.Schema} }

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{
		PublishGroup:   s.PublishGroup,
		ValidateOutput: s.ValidateOutput,
		TableID:        s.TableID,
		PinTable:       s.PinTable,
		Rollbacks:      s,
		Republishes:    true,
		OmitRows:       s.OmitRows,
		Pending:        s,
		CountPending:   s.CountPending,
	}
}

// TableID implements connector.SinkHooks.TableID.
func (s *Sink) TableID() string {
	if s.cfg.Pin == nil {
		return ""
	}
	return s.cfg.Pin.TableID()
}

// PinTable implements connector.SinkHooks.PinTable.
func (s *Sink) PinTable(earlier string) error {
	if s.cfg.Pin == nil {
		return nil
	}
	return s.cfg.Pin.PinTable(earlier)
}

// Open starts a writer.
func (s *Sink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := outage.Retry(ctx, s.cfg.Log, "open "+s.cfg.Table, func() error {
		err := s.connect(ctx)
		s.postponed = err != nil && ctx.Err() == nil && connector.ClassOf(err) == connector.Transient &&
			s.cfg.Guarantee == connector.ExactlyOnce && connector.CallerOf(ctx).Restored
		if s.postponed {
			return nil
		}
		return err
	}); err != nil {
		return nil, err
	}
	if s.cfg.Grouped { // the group needs only one connection
		s.to.Close()
	}
	w, err := newWriter(s, id)
	if err != nil || s.cfg.Guarantee == connector.ExactlyOnce {
		return w, err
	}
	return &directWriter{writer: w, to: s.target(), life: ctx}, nil
}

// connect describes the table and creates the checkpoint table.
func (s *Sink) connect(ctx context.Context) error {
	err := s.to.open(ctx)
	if err == nil && s.cfg.Guarantee == connector.ExactlyOnce {
		err = s.to.MakeMarks(ctx)
	}
	return err
}

func (s *Sink) connectIfPostponed(ctx context.Context) error {
	if !s.postponed {
		return nil
	}
	err := s.connect(ctx)
	if s.postponed = err != nil; s.postponed {
		s.to.Close()
	}
	return err
}

// Publish writes a committed transaction as one database transaction, unless it is visible already. If the database
// rejects rows, Publish writes nothing and returns *connector.Refused. Calling it again with connector.AssumePublished
// writes the other rows.
func (s *Sink) Publish(ctx context.Context, t connector.Transaction) error {
	if len(t.Chunks) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget()
	err := s.connectIfPostponed(ctx)
	if err != nil {
		return err
	}
	if l, ok := s.to.Link.(Repeatable); ok {
		err = s.repeat(ctx, l, &t)
	} else {
		p := &part{sink: s, transactions: []connector.Transaction{t}, reject: func(refused *connector.Refused) error {
			if t.Doubt == connector.AssumePublished {
				return nil
			}
			return refused
		}}
		err = s.commit(ctx, []*part{p}, writeParts)
		s.kept = p.batches
	}
	if refused := (*connector.Refused)(nil); err != nil && !errors.As(err, &refused) {
		s.to.Close() // the next connection finds out whether the transaction was committed
	}
	return err
}

// forget releases the rows that were rejected last.
func (s *Sink) forget() {
	release(s.kept)
	s.kept = nil
}

func release(all []*batch.Batch) {
	for _, b := range all {
		b.Release()
	}
}

// Close closes the sink and its connection.
func (s *Sink) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget()
	s.to.Close()
	return nil
}
