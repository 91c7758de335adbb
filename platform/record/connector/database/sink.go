package database

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Link is a connection to the table of a sink. One goroutine uses it at a time. Its errors are
// explained.
type Link interface {
	// Open connects, and looks the table up, unless that is done.
	Open(ctx context.Context) error
	// Close hangs up. What was planned stays.
	Close()
	// Plan checks that the table takes rows of a schema, and plans how they are written, whichever
	// the connection is by then.
	Plan(ctx context.Context, rows *schema.Schema) (Statements, error)
	// MakeMarks makes the table of marks if there is none.
	MakeMarks(ctx context.Context) error
	// Mark gives a writer the number of a checkpoint, in the open transaction; false: it has that
	// or a later one.
	Mark(ctx context.Context, writer string, checkpoint uint64) (newer bool, err error)
	// Begin opens a transaction in which a row is refused where it is written, not at the end.
	Begin(ctx context.Context) error
	// Run runs a command that gives no rows.
	Run(ctx context.Context, sql string) error
	// Refusal says why the database refuses a row; nil: an error is of something else.
	Refusal(err error) error
}

// Statements write rows of one schema.
type Statements interface {
	// Write writes some rows of a batch, of which no two have one key. Where no transaction is open
	// it is one by itself, or does no harm twice.
	Write(ctx context.Context, b *batch.Batch, rows []int32) error
}

// SinkConfig says what a sink writes and how.
type SinkConfig struct {
	Table     string         // as people know it
	Schema    *schema.Schema // of the rows that come
	Key       []string       // columns by which rows replace each other; nil: rows are only added
	Guarantee connector.Guarantee
	Log       *slog.Logger
	Link      func() Link // makes one, which is not open
}

// Sink writes to a table. With exactly once the rows of a checkpoint are one transaction of the
// database, in which the writer's mark gets the checkpoint's number.
type Sink struct {
	cfg SinkConfig

	mu      sync.Mutex // tasks publish beside the writer
	to      target
	kept    []*batch.Batch // those of the rows that Publish has refused last
	settled published      // the last one by a Repeatable
}

// target is a link, and how the sink's own rows are written on it.
type target struct {
	Link
	rows *schema.Schema
	own  Statements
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

// NewSink makes a sink. It connects when it is first used.
func NewSink(cfg SinkConfig) (*Sink, error) {
	if len(cfg.Key) > 0 {
		if _, err := batch.NewKeyer(cfg.Schema, cfg.Key); err != nil {
			return nil, err
		}
	}
	s := &Sink{cfg: cfg}
	s.to = s.target()
	return s, nil
}

func (s *Sink) target() target { return target{Link: s.cfg.Link(), rows: s.cfg.Schema} }

// Open starts a writer.
func (s *Sink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := Persist(ctx, s.cfg.Log, "open "+s.cfg.Table, func() error {
		err := s.to.open(ctx)
		if err == nil && s.cfg.Guarantee == connector.ExactlyOnce {
			err = s.to.MakeMarks(ctx)
		}
		return err
	}); err != nil {
		return nil, err
	}
	w, err := newWriter(s, id)
	if err != nil || s.cfg.Guarantee == connector.ExactlyOnce {
		return w, err
	}
	return &directWriter{writer: w, to: s.target(), life: ctx}, nil
}

// ErrAgain says that others have written at the same time, and that nothing was written. The same
// can succeed at once.
var ErrAgain = errors.New("conflict with a concurrent transaction")

const mostTries = 5

// Publish makes a committed transaction visible, as one of the database's. The mark that it
// leaves there is visible if and only if its rows are: who finds it has nothing to do.
// *connector.Refused names rows that the database does not take; it has none of the others
// either, until it is called again with connector.AssumePublished.
func (s *Sink) Publish(ctx context.Context, t connector.Transaction) error {
	if len(t.Chunks) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.publish(ctx, t)
	for tries := 1; errors.Is(err, ErrAgain) && tries < mostTries; tries++ {
		err = s.publish(ctx, t)
	}
	if refused := (*connector.Refused)(nil); err == nil || errors.As(err, &refused) {
		return err
	}
	s.to.Close() // whether it is visible nevertheless, the next connection finds out
	return fmt.Errorf("%s: publish transaction %d of %s: %w", s.cfg.Table, t.Checkpoint, t.Writer, err)
}

func (s *Sink) publish(ctx context.Context, t connector.Transaction) error {
	s.forget()
	if err := s.to.open(ctx); err != nil {
		return err
	}
	var all []*batch.Batch
	defer func() { release(all) }()
	statements := s.to.own
	for _, chunk := range t.Chunks {
		b, err := readChunk(chunk)
		if err != nil {
			return fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
		}
		if all = append(all, b); statements == s.to.own && !b.Schema.Equal(s.cfg.Schema) {
			// Another revision of the pipeline has written it, with other columns.
			if statements, err = s.to.Plan(ctx, b.Schema); err != nil {
				if fault := (*Fault)(nil); errors.As(err, &fault) && !fault.Lasting {
					return err
				}
				return fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
			}
		}
	}
	var refused []connector.RefusedRow
	if l, ok := s.to.Link.(Repeatable); ok {
		var err error
		if refused, err = s.repeat(ctx, l, &t, statements, all); err != nil || len(refused) == 0 {
			return err
		}
		s.kept, all = all, nil
		return &connector.Refused{Rows: refused}
	}
	if t.Doubt != connector.AssumePublished { // then there is a row that it refuses
		err := s.transact(ctx, t, func() error {
			for _, b := range all {
				if err := statements.Write(ctx, b, Every(b)); err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil || s.to.Refusal(err) == nil {
			return err
		}
	}
	err := s.transact(ctx, t, func() (err error) {
		if refused, err = s.to.isolate(ctx, statements, s.cfg.Key, all); err != nil {
			return err
		}
		if len(refused) > 0 && t.Doubt != connector.AssumePublished {
			return errRefused
		}
		return nil
	})
	if !errors.Is(err, errRefused) {
		return err
	}
	s.kept, all = all, nil
	return &connector.Refused{Rows: refused}
}

var errRefused = errors.New("some rows were rejected")

const (
	commit   = "COMMIT"
	rollback = "ROLLBACK"
)

// transact writes in a transaction that leaves the mark, unless that is there.
func (s *Sink) transact(ctx context.Context, t connector.Transaction, write func() error) error {
	if err := s.to.Begin(ctx); err != nil {
		return err
	}
	newer, err := s.to.Mark(ctx, t.Writer.String(), t.Checkpoint)
	if err == nil && !newer { // it was published before
		return s.to.Run(ctx, rollback)
	}
	if err == nil {
		err = write()
	}
	if err == nil {
		err = failpoint.Hit(failpoint.SinkChunkPublished)
	}
	if err != nil {
		if back := s.to.Run(ctx, rollback); back != nil {
			s.to.Close()
		}
		return err
	}
	if err := s.to.Run(ctx, commit); err != nil {
		return err
	}
	return failpoint.Hit(failpoint.SinkAckLost)
}

// sift writes rows by halves until those are found that the database refuses.
func (t *target) sift(ctx context.Context, s Statements, b *batch.Batch, rows []int32, refused *[]connector.RefusedRow) error {
	if len(rows) == 0 {
		return nil
	}
	if err := t.Run(ctx, "SAVEPOINT weir"); err != nil {
		return err
	}
	err := s.Write(ctx, b, rows)
	if err == nil {
		return t.Run(ctx, "RELEASE SAVEPOINT weir")
	}
	why := t.Refusal(err)
	if why == nil {
		return err
	}
	if err := t.Run(ctx, "ROLLBACK TO SAVEPOINT weir"); err != nil {
		return err
	}
	if err := t.Run(ctx, "RELEASE SAVEPOINT weir"); err != nil {
		return err
	}
	if len(rows) == 1 {
		*refused = append(*refused, connector.RefusedRow{Of: b, Row: int(rows[0]), Why: why})
		return nil
	}
	half := len(rows) / 2
	if err := t.sift(ctx, s, b, rows[:half], refused); err != nil {
		return err
	}
	return t.sift(ctx, s, b, rows[half:], refused)
}

// forget lets go of the rows that were refused last.
func (s *Sink) forget() {
	release(s.kept)
	s.kept = nil
}

func release(all []*batch.Batch) {
	for _, b := range all {
		b.Release()
	}
}

// Close ends the sink and its connection.
func (s *Sink) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget()
	s.to.Close()
	return nil
}
