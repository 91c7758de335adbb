package mirrorsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxAttempts bounds the immediate retries of a publication that conflicts with another transaction.
const maxAttempts = 5

const (
	defaultWindowBytes = 16 << 20
	defaultMaxLockWait = time.Minute
)

// Sink applies the events of a mirror exactly once.
type Sink struct {
	cfg     Config
	dialect Dialect
	marks   *database.Sink // only checks for rollbacks
	stale   atomic.Pointer[map[string]string]

	mu      sync.Mutex
	session Session
	decoder mirror.Decoder
	tables  map[string]*table // nil if they must be read from StateTable
	asOf    uint64            // the checkpoint that tables describes
	// reported is the end of the rows whose rejections the last call of Publish has returned, or nil.
	reported *position
	// blocked is when DDL of the current publication first failed to get its lock, or zero.
	blocked time.Time
}

// New returns a sink that connects on first use.
func New(cfg Config, dialect Dialect, session Session) (connector.Sink, error) {
	marks, err := database.NewSink(database.SinkConfig{Table: "schema " + cfg.Schema, Link: func() database.Link { return session }})
	if err != nil {
		return nil, err
	}
	cfg.WindowBytes = cmp.Or(cfg.WindowBytes, defaultWindowBytes)
	cfg.MaxLockWait = cmp.Or(cfg.MaxLockWait, defaultMaxLockWait)
	return &Sink{cfg: cfg, dialect: dialect, session: session, marks: marks}, nil
}

func (s *Sink) qualified(table string) string {
	return s.dialect.Quote(s.cfg.Schema) + "." + s.dialect.Quote(table)
}

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{
		PublishGroup: s.PublishGroup,
		StaleTables:  s.StaleTables,
		Rollbacks:    s,
		Republishes:  true,
		OmitRows:     s.OmitRows,
	}
}

// Open starts a writer. A restored job starts even if the database is unavailable.
func (s *Sink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := outage.Retry(ctx, s.cfg.Server.Log, "open schema "+s.cfg.Schema, func() error {
		err := s.readStale(ctx, id)
		if err != nil && ctx.Err() == nil && connector.ClassOf(err) == connector.Transient && connector.CallerOf(ctx).Restored {
			err = nil
		}
		return err
	}); err != nil {
		return nil, err
	}
	return &writer{id: id}, nil
}

// readStale initializes StaleTables.
func (s *Sink) readStale(ctx context.Context, id connector.WriterID) error {
	err := s.session.Open(ctx)
	if err == nil {
		err = s.loadTables(ctx, id.String())
	}
	if s.tables = nil; err != nil { // they were read without the lock
		s.session.Close()
	}
	return err
}

var errMoreRejections = errors.New("the database rejected further rows after a schema change")

// Publish implements connector.Sink.
func (s *Sink) Publish(ctx context.Context, t connector.Transaction) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	reported := s.reported
	s.reported = nil
	return s.publish(ctx, []connector.Transaction{t}, false, func(refused *connector.Refused, end position) error {
		switch {
		case t.Doubt != connector.AssumePublished:
			s.reported = &end
			return refused
		case reported != nil && *reported != end:
			return errMoreRejections // the caller retries, and then receives them
		}
		return nil
	})
}

// PublishGroup implements connector.SinkHooks.PublishGroup for spilled output. The sink is the only member.
func (s *Sink) PublishGroup(ctx context.Context, members []connector.GroupMember) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.publish(ctx, members[0].Transactions, true, func(refused *connector.Refused, _ position) error { return members[0].Reject(refused) })
}

func (s *Sink) publish(ctx context.Context, all []connector.Transaction, spilled bool, reject func(*connector.Refused, position) error) error {
	all = slices.DeleteFunc(slices.Clone(all), func(t connector.Transaction) bool { return len(t.Chunks) == 0 && t.Spilled == nil })
	if len(all) == 0 {
		return nil
	}
	for attempt := 1; ; attempt++ {
		p := &publication{Sink: s, writer: all[0].Writer.String(), spilled: spilled, reject: reject, dirty: map[*table]bool{}}
		err := p.run(ctx, all)
		for _, t := range p.pending {
			t.discardRows()
		}
		if err == nil || connector.ClassOf(err) == connector.BadRecord && len(p.dirty) == 0 && s.session.Run(ctx, "ROLLBACK") == nil {
			if s.session.Unlock(ctx); err == nil {
				s.blocked = time.Time{}
			}
			return err
		}
		s.tables = nil
		s.session.Close() // the next connection finds out what was committed
		if s.dialect.IsLockTimeout(err) {
			return fmt.Errorf("all tables are waiting for another transaction, which has locked a table or a row in schema %s: %w", s.cfg.Schema, err)
		}
		if attempt == maxAttempts || !errors.Is(err, database.ErrTransactionConflict) {
			return err
		}
	}
}

// StaleTables implements connector.SinkHooks.StaleTables.
func (s *Sink) StaleTables() map[string]string {
	if stale := s.stale.Load(); stale != nil {
		return maps.Clone(*stale)
	}
	return nil
}

// CheckMarks implements connector.RollbackDetector.
func (s *Sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.marks.CheckMarks(ctx, marks)
	if err == nil && len(marks) > 0 && s.stale.Load() == nil { // the database was unavailable in Open
		return s.readStale(ctx, marks[0].Writer)
	}
	return err
}

// ReadMarks implements connector.RollbackDetector.
func (s *Sink) ReadMarks(ctx context.Context, w connector.WriterID) ([]connector.Mark, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.marks.ReadMarks(ctx, w)
}

// Close closes the connection.
func (s *Sink) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.marks.Close()
}
