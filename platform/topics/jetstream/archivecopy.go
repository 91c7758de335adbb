package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// copyLimit ends a copy at the first message that exceeds it.
type copyLimit struct {
	last   uint64
	bytes  int64
	minAge time.Duration
	// keepsIDs leaves records with a deduplication ID for DuplicateWindow. Otherwise, their IDs go to movedKeysStream.
	keepsIDs bool
}

const (
	// noPartition is the archive's partition for messages on other subjects.
	noPartition = MaxPartitions
	// storedOverhead is what NATS adds to the size of a message.
	storedOverhead = 30
	// copyTimeout limits the wait for a message that the stream's leader has.
	copyTimeout = 15 * time.Second
)

// copyStream appends the messages of a shard's stream that follow the edited archive.
func (t Topic) copyStream(ctx context.Context, nc *nats.Conn, e *topicarchive.Editor, limit copyLimit) (err error) {
	f := &feed{nc: nc, topic: t, partition: allPartitions, timer: time.NewTimer(time.Hour), streamOnly: true}
	defer f.close()
	var keys []string
	defer func() {
		if err == nil {
			err = t.storeMovedKeys(ctx, nc, keys)
		}
	}()
	if err := f.start(ctx, startAt{sequence: e.Last + 1}); err != nil {
		return err
	}
	forgetOldMarks(e)
	newest := int64(math.MaxInt64)
	if limit.minAge > 0 {
		newest = time.Now().Add(-limit.minAge).UnixNano()
	}
	for e.Last < limit.last && limit.bytes > 0 {
		m, d, err := f.nextToCopy(ctx, e, limit.last)
		if err != nil || m == nil || d.timeNanos > newest {
			return err
		}
		if t.isOnceSubject(m.Subject) && time.Since(time.Unix(0, d.timeNanos)) < DuplicateWindow {
			if limit.keepsIDs {
				return nil
			}
			keys = append(keys, m.Subject)
		}
		if err := t.copyMessage(ctx, e, m, d); err != nil {
			return err
		}
		limit.bytes -= int64(len(m.Subject) + len(m.Data) + headerBytes(m.Header) + storedOverhead)
	}
	return nil
}

// nextToCopy returns the message that follows the edited archive, or nil if there is none up to last.
func (f *feed) nextToCopy(ctx context.Context, e *topicarchive.Editor, last uint64) (*nats.Msg, delivery, error) {
	for deadline := time.Now().Add(copyTimeout); time.Now().Before(deadline); {
		m, d, err := f.next(ctx, tailPoll)
		if err == nil && d.stream == e.Last+1 || err != nil && !errors.Is(err, errQuiet) {
			return m, d, err
		}
		if m != nil {
			last = min(last, d.stream)
		}
		end := last
		if d.stream == last {
			end--
		}
		if err := f.topic.skipRemoved(ctx, f.nc, e, end); err != nil || e.Last >= last {
			return nil, d, err
		}
		if d.stream == e.Last+1 {
			return m, d, nil
		}
		if m != nil {
			break
		}
	}
	return nil, delivery{}, fmt.Errorf("stream %s did not deliver message %d", f.topic.Stream, e.Last+1)
}

// skipRemoved advances the edited archive, at most to last, over sequences for which the stream's leader has no message.
func (t Topic) skipRemoved(ctx context.Context, nc *nats.Conn, e *topicarchive.Editor, last uint64) error {
	next, ok, err := t.message(ctx, nc, messageQuery{Sequence: e.Last + 1, Next: t.PartitionFilter(allPartitions)})
	if err != nil {
		return err
	}
	if ok {
		last = min(last, next.Sequence-1)
	}
	s, err := t.verify(ctx, nc)
	if last = min(last, s.last); err != nil || last <= e.Last {
		return err
	}
	if last < max(s.first, e.Last+1)+s.deleted { // the stream's state confirms that as many are missing
		e.Lose(last)
	}
	return nil
}

func (t Topic) copyMessage(ctx context.Context, e *topicarchive.Editor, m *nats.Msg, d delivery) error {
	partition, ok := t.PartitionOf(m.Subject)
	if !ok {
		partition = noPartition
	}
	if value := m.Header.Get(headerTxn); value != "" {
		if _, plain := subjectKey(m.Subject); !plain {
			e.Marks[m.Subject] = topicarchive.Mark{Sequence: d.stream, TimeNanos: d.timeNanos, Value: value}
		}
	}
	return e.Append(ctx, &topicarchive.Message{Sequence: d.stream, TimeNanos: d.timeNanos, Partition: partition, Subject: m.Subject, Header: m.Header, Data: m.Data})
}

// forgetOldMarks keeps the writers of deleted pipelines from accumulating.
func forgetOldMarks(e *topicarchive.Editor) {
	for subject, mark := range e.Marks {
		if time.Since(time.Unix(0, mark.TimeNanos)) > ledgersKept {
			e.MarksFrom = max(e.MarksFrom, mark.Sequence+1)
			delete(e.Marks, subject)
		}
	}
}

// Export passes the whole log of a shard to put as the objects of an archive, with the root last. It must not run
// concurrently with Archiver.Maintain.
func Export(ctx context.Context, nc *nats.Conn, t Topic, put topicarchive.PutFunc) error {
	s, err := t.logInfo(ctx, nc)
	base := s.archive
	if err == nil && base == nil {
		base, err = t.watch(nc).open(ctx, "", "", s.first)
	}
	if err != nil {
		return err
	}
	e := base.Edit()
	e.Put = put
	if err := t.exportStream(ctx, nc, e, s.last); err != nil {
		return err
	}
	if err := base.Export(ctx, put); err != nil {
		return err
	}
	_, err = e.Finish(ctx)
	return err
}

// exportStream appends the log up to last. It follows the messages that move to the shard's own archive in the meantime.
func (t Topic) exportStream(ctx context.Context, nc *nats.Conn, e *topicarchive.Editor, last uint64) error {
	start := e.Last
	pass := func(to uint64) error {
		if to <= e.Last {
			return nil
		}
		s, err := t.logInfo(ctx, nc)
		switch {
		case err != nil:
			return err
		case s.archive == nil && e.Last == start && s.first > to: // the oldest messages have just expired
			e.Origin, e.First, e.MarksFrom = to+1, to+1, to+1
		case s.first > e.Last+1 || t.archiveLoss(s.archive, allPartitions, e.Last+1, to, 0) != nil:
			return fmt.Errorf("messages %d to %d of stream %s were removed while it was being copied", e.Last+1, to, t.Stream)
		default:
			e.Deleted += to - e.Last
		}
		e.Last = to
		return nil
	}
	err := ScanMessages(ctx, nc, t, Range{From: start + 1, UntilEnd: true}, func(m Message) error {
		if err := pass(m.Sequence - 1); err != nil {
			return err
		}
		return t.copyMessage(ctx, e, &nats.Msg{Subject: m.Subject, Header: m.Header, Data: m.Data}, delivery{stream: m.Sequence, timeNanos: m.Time.UnixNano()})
	})
	if err != nil {
		return err
	}
	if m, ok, err := t.nextMessage(ctx, nc, allPartitions, e.Last+1); err != nil || ok && m.Sequence <= last {
		return cmp.Or(err, fmt.Errorf("stream %s did not deliver message %d", t.Stream, m.Sequence))
	}
	return pass(last)
}
