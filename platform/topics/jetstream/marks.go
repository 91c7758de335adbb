package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// A writer has one mark per partition, which describes the last message on its subject there. The message names its
// transaction and chunk, so the comparison does not depend on sequence numbers, which a rollback causes to be reused.

// markDetail is connector.Mark.Detail, stored as a JSON array in the order of the fields.
type markDetail struct {
	stream uint64 // see Topic.streamID
	after  uint64 // the message has a higher sequence
	chunk  uint64
}

func (d markDetail) encode() json.RawMessage {
	return fmt.Appendf(nil, "[%d,%d,%d]", d.stream, d.after, d.chunk)
}

// streamID differs between a shard and its replacement by a backfill, or by a new topic with the same name.
func (t Topic) streamID() uint64 {
	return uint64(crc32.ChecksumIEEE([]byte(t.Stream + "/" + strconv.FormatUint(t.Incarnation, 10))))
}

// marksOf returns the marks of a prepared transaction.
func (s *Sink) marksOf(t *connector.Transaction, meta txnMeta) (marks []connector.Mark) {
	chunks := make([]uint64, s.cfg.Topic.Partitions)
	for _, c := range t.Chunks {
		if partition, err := chunkPartition(c); err == nil {
			chunks[partition]++
		}
	}
	m := t.NewMark()
	for partition, n := range chunks {
		if n > 0 {
			shard := s.pubs[partition%len(s.pubs)].topic
			m.Part, m.Detail = partition, markDetail{shard.streamID(), meta.of(shard).Last, n}.encode()
			marks = append(marks, m)
		}
	}
	return marks
}

// ReadMarks implements connector.RollbackDetector.
func (s *Sink) ReadMarks(ctx context.Context, w connector.WriterID) (marks []connector.Mark, err error) {
	for partition := range s.cfg.Topic.Partitions {
		shard := s.pubs[partition%len(s.pubs)].topic
		end, err := shard.writerEnd(ctx, s.nc, shard.writerSubject(partition, writerToken(w)))
		m, ok := end.last, end.found
		if err != nil {
			return nil, err
		}
		if last, err := parseTxnMark(m.headers().Get(headerTxn)); ok && err == nil {
			detail := markDetail{shard.streamID(), m.Sequence - 1, uint64(last.chunk)}
			marks = append(marks, connector.Mark{Writer: w, Part: partition, Checkpoint: last.checkpoint, Time: m.Time, Detail: detail.encode()})
		}
	}
	return marks, nil
}

// CheckMarks implements connector.RollbackDetector.
func (s *Sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	errs := make([]error, len(s.pubs))
	_ = concurrently(len(s.pubs), func(i int) error {
		errs[i] = s.pubs[i].checkMarks(ctx, marks)
		return nil
	})
	return widestLoss(errs)
}

// widestLoss returns one error whose range covers all losses, or else the other errors.
func widestLoss(errs []error) error {
	var widest *connector.OutputLost
	for _, err := range errs {
		var lost *connector.OutputLost
		switch {
		case !errors.As(err, &lost):
		case widest == nil:
			widest = new(*lost)
		case lost.Mark.Checkpoint > widest.Mark.Checkpoint:
			widest.Mark = lost.Mark
			fallthrough
		default:
			widest.Found = min(widest.Found, lost.Found)
		}
	}
	if widest != nil {
		return widest
	}
	return errors.Join(errs...)
}

// markCheck compares one mark with a stream.
type markCheck struct {
	*publisher
	mark    connector.Mark
	detail  markDetail
	subject string
}

// newMarkCheck returns nil for a mark that belongs to another stream.
func (p *publisher) newMarkCheck(m connector.Mark) *markCheck {
	var d [3]uint64
	if json.Unmarshal(m.Detail, &d) != nil || d[0] != p.topic.streamID() {
		return nil
	}
	return &markCheck{publisher: p, mark: m, detail: markDetail{d[0], d[1], d[2]}, subject: p.topic.writerSubject(m.Part, writerToken(m.Writer))}
}

// checkMarks checks the marks of the publisher's stream. A rollback removes the end of a stream, so of the marks that
// were found before, only the one with the highest sequence is checked again. An idle sink thus sends one request.
func (p *publisher) checkMarks(ctx context.Context, marks []connector.Mark) error {
	var all, due []*markCheck
	var witness *markCheck
	p.mu.Lock()
	for _, m := range marks {
		c := p.newMarkCheck(m)
		if c == nil {
			continue
		}
		all = append(all, c)
		if v := p.verified[c.subject]; v.checkpoint != m.Checkpoint {
			due = append(due, c)
		} else if v.sequence > 0 && (witness == nil || v.sequence > p.verified[witness.subject].sequence) {
			witness = c
		}
	}
	p.mu.Unlock()
	if witness != nil {
		due = append(due, witness)
	}
	err := runChecks(ctx, due, 0)
	if !errors.As(err, new(*connector.OutputLost)) {
		return err
	}
	p.mu.Lock()
	clear(p.verified)
	p.mu.Unlock()
	return runChecks(ctx, all, DefaultPatience) // confirms the loss and finds its whole range
}

func runChecks(ctx context.Context, checks []*markCheck, patience time.Duration) error {
	errs, deadline := make([]error, len(checks)), time.Now().Add(patience)
	for from := 0; from < len(checks); from += parallelPartitions {
		_ = concurrently(min(parallelPartitions, len(checks)-from), func(i int) error {
			errs[from+i] = checks[from+i].run(ctx, deadline)
			return nil
		})
	}
	return widestLoss(errs)
}

// run returns *connector.OutputLost if the mark's message is missing and was not removed. The new leader of a
// replicated stream may not have applied it yet, and has time for that until the deadline.
func (c *markCheck) run(ctx context.Context, deadline time.Time) error {
	retry := backoff.Policy{Initial: firstDoubt, Max: longestDoubt}.Start()
	for {
		present, last, err := c.find(ctx)
		if present || err != nil {
			return err
		}
		removed, replicated, err := c.topic.removedAfter(ctx, c.nc, max(c.detail.after, last.sequence, c.knownSequence()))
		if err != nil {
			return err
		}
		if removed {
			c.note(0)
			return nil
		}
		// A stream that was still being opened has answered that it has no such message.
		if present, last, err = c.find(ctx); present || err != nil {
			return err
		}
		if !replicated || !time.Now().Before(deadline) {
			return c.mark.Lost("topic "+c.topic.Name, last.checkpoint)
		}
		if !retry.Wait(ctx) {
			return context.Cause(ctx)
		}
	}
}

// find reports whether the subject has reached the mark. If not, it returns the subject's last message.
func (c *markCheck) find(ctx context.Context) (present bool, last knownEnd, err error) {
	end, err := c.topic.writerEnd(ctx, c.nc, c.subject)
	m, ok := end.last, end.found
	if err != nil || !ok {
		return false, last, err
	}
	at, err := parseTxnMark(m.headers().Get(headerTxn))
	if err != nil { // another client's message hides the evidence, which the next transaction reports
		return true, last, nil //nolint:nilerr // not a failure of the check
	}
	if at.checkpoint < c.mark.Checkpoint || at.checkpoint == c.mark.Checkpoint && uint64(at.chunk) < c.detail.chunk {
		return false, knownEnd{m.Sequence, at.checkpoint}, nil
	}
	c.note(m.Sequence)
	return true, last, nil
}

func (c *markCheck) note(sequence uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.verified[c.subject] = knownEnd{sequence, c.mark.Checkpoint}
}

// knownSequence returns the sequence before that of the mark's message if this process has published it, or else 0.
func (c *markCheck) knownSequence() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.known[c.subject]; k.checkpoint == c.mark.Checkpoint && k.sequence > 0 {
		return k.sequence - 1
	}
	return 0
}

// checkPrevious checks the mark that precedes a run on its subject.
func (r *run) checkPrevious(ctx context.Context, found uint64) error {
	i := slices.IndexFunc(r.txn.Previous, func(m connector.Mark) bool { return m.Part == r.partition })
	if i < 0 || found > r.txn.Previous[i].Checkpoint {
		return nil
	}
	if c := r.newMarkCheck(r.txn.Previous[i]); c != nil {
		return c.run(ctx, time.Now().Add(DefaultPatience))
	}
	return nil
}
