package nats

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

// The mark of a transaction is its last message. Retention removes a stream's oldest messages first, so the stream was rolled back
// if an earlier message of the writer is the newest one of that subject, if the stream ends before the transaction, or if it lacks
// the message although it has removed none since.

// markDetail locates the last message of a transaction.
type markDetail struct {
	destination
	Subject string `json:"subject"`
}

// writerToken identifies a writer in markHeader.
func writerToken(w connector.WriterID) string {
	digest := sha256.Sum256([]byte(w.String()))
	return hex.EncodeToString(digest[:12])
}

// origin returns the transaction and the number of a message if a writer has published it.
func (m *message) origin(writer string) (checkpoint uint64, count uint32, ok bool) {
	_, err := fmt.Sscanf(m.header.Get(markHeader), writer+" %d %d", &checkpoint, &count)
	return checkpoint, count, err == nil
}

// Hooks implements connector.HookProvider.
func (s *sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{Rollbacks: s}
}

// CheckMarks implements connector.RollbackDetector.
func (s *sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(marks) == 0 {
		return nil
	}
	s.publisher.server = &s.server
	var lost *connector.OutputLost
	err := s.publisher.attempt(func() (err error) {
		lost, err = s.findLoss(ctx, marks)
		return err
	})
	if lost != nil {
		return lost
	}
	return err
}

func (s *sink) findLoss(ctx context.Context, marks []connector.Mark) (*connector.OutputLost, error) {
	for _, mark := range marks {
		var d markDetail
		if json.Unmarshal(mark.Detail, &d) != nil || d.Pattern != s.pattern || mark.Checkpoint == s.assumed {
			continue
		}
		newest, err := s.publisher.get(ctx, d.Stream, selector{Last: d.Subject})
		found, _, ours := newest.origin(writerToken(mark.Writer))
		if ours && found >= mark.Checkpoint {
			continue
		}
		var info *jetstream.StreamInfo
		if err == nil {
			info, err = s.publisher.info(ctx, d.Stream)
		}
		switch {
		case errors.Is(err, jetstream.ErrStreamNotFound):
		case err != nil:
			return nil, err
		case recreated(info, d.Created, false): // an emptied destination has not been rolled back
		case info.State.LastSeq <= d.Last, ours && info.State.NumDeleted == 0:
			return mark.Lost(fmt.Sprintf("NATS stream %q", d.Stream), found), nil
		case d.retainedBy(info):
			if missing, err := s.isMissing(ctx, d, mark); err != nil {
				return nil, err
			} else if missing {
				return mark.Lost(fmt.Sprintf("NATS stream %q", d.Stream), found), nil
			}
		}
	}
	return nil, nil
}

// retainedBy reports whether a stream has removed no message since the transaction was prepared.
func (d markDetail) retainedBy(info *jetstream.StreamInfo) bool {
	return !recreated(info, d.Created, false) && info.State.FirstSeq <= d.Last+1 && info.State.NumDeleted == 0
}

// isMissing reports whether a transaction's subject has only the messages of other publishers, or earlier ones, in its place.
func (s *sink) isMissing(ctx context.Context, d markDetail, mark connector.Mark) (bool, error) {
	for after := d.Last; ; {
		m, err := s.publisher.get(ctx, d.Stream, selector{Sequence: after + 1, Next: d.Subject})
		if checkpoint, _, ours := m.origin(writerToken(mark.Writer)); err != nil || ours && checkpoint >= mark.Checkpoint {
			return false, err
		}
		if after = m.sequence; after == 0 {
			info, err := s.publisher.info(ctx, d.Stream) // the message can have expired during the search
			return err == nil && d.retainedBy(info), err
		}
	}
}

// ReadMarks implements connector.RollbackDetector. The mark has no detail, so CheckMarks ignores it.
func (s *sink) ReadMarks(ctx context.Context, w connector.WriterID) (marks []connector.Mark, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.publisher.server = &s.server
	err = s.publisher.attempt(func() error {
		ctx, cancel := context.WithTimeout(ctx, connectFor)
		defer cancel()
		stream, err := s.publisher.js.StreamNameBySubject(ctx, s.pattern)
		if errors.Is(err, jetstream.ErrStreamNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		newest, err := s.publisher.get(ctx, stream, selector{Last: s.pattern})
		checkpoint, _, ours := newest.origin(writerToken(w))
		if !ours && newest.sequence > 0 {
			checkpoint, err = s.searchMark(ctx, stream, writerToken(w), newest.sequence)
		}
		if checkpoint != 0 && err == nil {
			marks = []connector.Mark{{Writer: w, Checkpoint: checkpoint}}
		}
		return err
	})
	return marks, err
}

// searchMark returns the checkpoint of a writer's newest message before a sequence number, or 0.
func (s *sink) searchMark(ctx context.Context, stream, writer string, before uint64) (uint64, error) {
	info, err := s.publisher.info(ctx, stream)
	if err != nil || info.Config.Retention != jetstream.LimitsPolicy { // the sink is then not exactly-once
		return 0, err
	}
	if s.search.stream != stream || s.search.writer != writer {
		s.search = markSearch{stream: stream, pattern: s.pattern, writer: writer}
		s.search.moveBefore(before, firstSearchRange)
	}
	if err := s.search.run(ctx, &s.publisher, info.State.FirstSeq); err != nil {
		return 0, err
	}
	checkpoint := s.search.checkpoint
	s.search = markSearch{}
	return checkpoint, nil
}
