package iceberg

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// markDetail identifies the table of a connector.Mark.
func markDetail(m *metadata) json.RawMessage { return strconv.AppendQuote(nil, m.uuid) }

// CheckMarks implements connector.RollbackDetector.
func (s *Sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	m, err := s.catalog.load(ctx)
	if err != nil {
		return err
	}
	return s.compareMarks(ctx, m, marks)
}

// ReadMarks implements connector.RollbackDetector.
func (s *Sink) ReadMarks(ctx context.Context, w connector.WriterID) ([]connector.Mark, error) {
	m, err := s.catalog.load(ctx)
	if err != nil {
		return nil, err
	}
	checkpoint, err := s.lastCheckpoint(ctx, m, w)
	if checkpoint == 0 {
		return nil, err
	}
	return []connector.Mark{{Writer: w, Checkpoint: checkpoint, Time: readMark(m.Properties(), w).day, Detail: markDetail(m)}}, nil
}

func (s *Sink) compareMarks(ctx context.Context, m *metadata, marks []connector.Mark) error {
	for _, expected := range marks {
		found, err := s.lastCheckpoint(ctx, m, expected.Writer)
		if err != nil {
			return err
		}
		expired := !marked(m.Properties(), expected.Writer, 0) && time.Since(expected.Time) > markFor-48*time.Hour // the property has only the date
		replaced := string(expected.Detail) != string(markDetail(m))
		// Dropping an append-only table discards its history on purpose, but a keyed table must equal the query's result.
		if found < expected.Checkpoint && (replaced && len(s.cfg.Key) > 0 || !replaced && !expired) {
			lost := expected.Lost(s.name, found)
			lost.Replaced = replaced
			return lost
		}
	}
	return nil
}
