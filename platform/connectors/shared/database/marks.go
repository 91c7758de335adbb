package database

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// MarkReader is a Link that can read its checkpoint table. A sink detects a rollback of the database by comparing that table
// with the checkpoints that it has published. The rows never expire.
type MarkReader interface {
	// ReadMarks returns the recorded checkpoints by writer. If the table does not exist, it returns none, and an open
	// transaction may have been aborted.
	ReadMarks(ctx context.Context, writers []string) (map[string]uint64, error)
}

// MarkEvictor is a MarkReader whose server may remove marks by itself.
type MarkEvictor interface {
	// EvictsMarks reports whether it may, in which case a missing mark is not a loss.
	EvictsMarks(ctx context.Context) (bool, error)
}

// ReplicaChecker is a Link to a server that can be a read-only replica.
type ReplicaChecker interface {
	// IsReplica reports whether the server currently is one.
	IsReplica(ctx context.Context) (bool, error)
}

// expectedMark is a mark that the checkpoint table of a sink must contain.
type expectedMark struct {
	sink *Sink
	connector.Mark
}

// compareMarks returns *connector.OutputLost for the first mark that the database is behind. It reads each checkpoint table once.
func compareMarks(ctx context.Context, expected []expectedMark) error {
	for len(expected) > 0 {
		first := expected[0].sink
		inTable := func(m expectedMark) bool { return m.sink.cfg.CheckpointTable == first.cfg.CheckpointTable }
		reader, ok := first.to.Link.(MarkReader)
		if !ok {
			return nil
		}
		var writers []string
		for _, m := range expected {
			if inTable(m) {
				writers = append(writers, m.Writer.String())
			}
		}
		found, err := reader.ReadMarks(ctx, writers)
		if err != nil {
			return err
		}
		for _, m := range expected {
			if checkpoint := found[m.Writer.String()]; inTable(m) && checkpoint < m.Checkpoint {
				if evictor, ok := reader.(MarkEvictor); ok && checkpoint == 0 {
					if evicts, err := evictor.EvictsMarks(ctx); err != nil {
						return err
					} else if evicts {
						continue
					}
				}
				return m.Lost(m.sink.cfg.Table, checkpoint)
			}
		}
		expected = slices.DeleteFunc(expected, inTable)
	}
	return nil
}

// checkPrevious compares the checkpoint tables with the marks that precede the parts' transactions.
func checkPrevious(ctx context.Context, parts []*part) error {
	var expected []expectedMark
	for _, p := range parts {
		for i, t := range p.transactions {
			if t.Republished && len(t.Previous) == 0 {
				t.Previous = t.Marks // a missing row may have been deleted without the output, which would then be duplicated
			}
			for _, m := range t.Previous {
				writesMark := func(earlier connector.Transaction) bool { return earlier.Writer.String() == m.Writer.String() }
				if !slices.ContainsFunc(p.transactions[:i], writesMark) {
					expected = append(expected, expectedMark{p.sink, m})
				}
			}
		}
	}
	return compareMarks(ctx, expected)
}

// unlessReplica turns a loss into a transient error if the server is a replica, which may yet receive the output. That happens
// if the address leads to the standby before it is promoted. No transaction may be open.
func (s *Sink) unlessReplica(ctx context.Context, err error) error {
	checker, ok := s.to.Link.(ReplicaChecker)
	if !ok || !errors.As(err, new(*connector.OutputLost)) {
		return err
	}
	if failed := s.to.Open(ctx); failed != nil {
		return failed
	}
	switch replica, failed := checker.IsReplica(ctx); {
	case failed != nil:
		return failed
	case replica:
		return &connector.Fault{Text: fmt.Sprintf("the server of %s is a read-only replica that has not received all published output; waiting for a primary", s.cfg.Table)}
	}
	return err
}

// withMarks calls read on an open connection, unless the link has no checkpoint table.
func (s *Sink) withMarks(ctx context.Context, read func(MarkReader) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	reader, ok := s.to.Link.(MarkReader)
	if !ok {
		return nil
	}
	// A connection that the server has closed in the meantime fails the first attempt.
	var err error
	for range 2 {
		if err = s.to.Open(ctx); err == nil {
			err = s.unlessReplica(ctx, read(reader))
		}
		if err == nil {
			return nil
		}
		if s.to.Close(); connector.ClassOf(err) != connector.Transient || ctx.Err() != nil {
			break
		}
	}
	return err
}

// CheckMarks implements connector.RollbackDetector.
func (s *Sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	return s.withMarks(ctx, func(MarkReader) error {
		expected := make([]expectedMark, len(marks))
		for i, m := range marks {
			expected[i] = expectedMark{s, m}
		}
		if err := compareMarks(ctx, expected); err != nil {
			return err
		}
		_, err := s.checkNotEmptied(ctx, marks)
		return err
	})
}

// ReadMarks implements connector.RollbackDetector.
func (s *Sink) ReadMarks(ctx context.Context, w connector.WriterID) (marks []connector.Mark, err error) {
	err = s.withMarks(ctx, func(reader MarkReader) error {
		found, err := reader.ReadMarks(ctx, []string{w.String()})
		if checkpoint, ok := found[w.String()]; ok && err == nil {
			marks = []connector.Mark{{Writer: w, Checkpoint: checkpoint}}
		}
		return err
	})
	return marks, err
}
