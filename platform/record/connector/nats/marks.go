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
// if an earlier message of the writer is the newest one of that subject, or if the stream ends before the transaction.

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
		}
	}
	return nil, nil
}

// ReadMarks implements connector.RollbackDetector. It finds a mark only if the writer has published the newest message of the sink's
// subjects. The mark has no detail, so CheckMarks ignores it.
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
		if checkpoint, _, ours := newest.origin(writerToken(w)); ours {
			marks = []connector.Mark{{Writer: w, Checkpoint: checkpoint}}
		}
		return err
	})
	return marks, err
}
