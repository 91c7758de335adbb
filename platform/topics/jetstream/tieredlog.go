package jetstream

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// The log of a shard is its archive, if it has one, followed by its stream. The functions of this file ask the stream first
// and check the archive afterward, so that they cannot miss a message that moves in between.

// logInfo is streamInfo for the log.
func (t Topic) logInfo(ctx context.Context, nc *nats.Conn) (state, error) {
	retry := backoff.Policy{Initial: firstDoubt, Max: longestDoubt, Timeout: DefaultPatience}.Start()
	for {
		s, err := t.streamInfo(ctx, nc)
		if err != nil || !s.tiered() {
			return s, err
		}
		root, err := s.announced(ctx, nc)
		if err != nil {
			return s, err
		}
		a, err := t.watch(nc).open(ctx, root.dir, root.name, 1)
		if err != nil {
			return s, err
		}
		if s.first <= a.Last+1 {
			return s.withArchive(a), t.checkSameHistory(ctx, nc, s, a)
		}
		// The announcement is missing, or another client has purged the stream. The archiver soon records which.
		if !retry.Wait(ctx) {
			return s, &topicarchive.ReadError{Object: a.Dir + a.Name, Err: fmt.Errorf("it ends at sequence %d, but stream %s starts at %d; run weir doctor", a.Last, t.Stream, s.first)}
		}
	}
}

func (s state) withArchive(a *topicarchive.Archive) state {
	overlap := min(a.Last+1-max(s.first, 1), s.messages)
	s.messages += a.Total.Extent(allPartitions).Messages - overlap
	s.archive, s.first, s.deleted, s.created = a, a.First, s.deleted+a.Deleted, 0
	if s.last <= a.Last {
		s.last, s.lastStored = a.Last, a.LastTime
	}
	return s
}

// archiveFrom returns the archive if it reaches up to a sequence, and otherwise nil.
func (t Topic) archiveFrom(ctx context.Context, nc *nats.Conn, sequence uint64) (*topicarchive.Archive, error) {
	if t.Late || !t.watch(nc).mayBeTiered() {
		return nil, nil
	}
	s, err := t.streamInfo(ctx, nc)
	trimmed := max(s.first, 1) - 1
	if err == nil && s.tiered() && trimmed < sequence { // the archive takes precedence, and a follower can be trimmed before the leader
		var root announcement
		root, err = s.announced(ctx, nc)
		_, trimmed = topicarchive.ParseName(root.name)
	}
	if err == nil && s.tiered() && trimmed >= sequence {
		s, err = t.logInfo(ctx, nc)
	}
	if errors.Is(err, ErrNoTopic) {
		err = nil // the caller's request to the stream has the same result
	}
	return s.archive, err
}

func storedOf(m *topicarchive.Message) stored {
	return stored{Subject: m.Subject, Sequence: m.Sequence, Data: m.Data, Time: time.Unix(0, m.TimeNanos), decoded: m.Header}
}

// nextMessage returns a partition's first message in the log at or after a sequence.
func (t Topic) nextMessage(ctx context.Context, nc *nats.Conn, partition int, from uint64) (stored, bool, error) {
	for {
		m, ok, err := t.message(ctx, nc, messageQuery{Sequence: from, Next: t.PartitionFilter(partition)})
		if err != nil {
			return m, false, err
		}
		a, err := t.archiveFrom(ctx, nc, from)
		if a == nil || err != nil {
			return m, ok, err
		}
		switch found, err := a.Find(ctx, partition, from, math.MinInt64); {
		case err != nil:
			return m, false, err
		case found != nil:
			return storedOf(found), true, nil
		case !ok || m.Sequence > a.Last:
			return m, ok, nil
		}
		from = a.Last + 1
	}
}

// messageAt returns the message of the log at a sequence. It searches the likely partition first.
func (t Topic) messageAt(ctx context.Context, nc *nats.Conn, likely int, sequence uint64) (stored, bool, error) {
	m, ok, err := t.message(ctx, nc, messageQuery{Sequence: sequence})
	if ok || err != nil {
		return m, ok, err
	}
	a, err := t.archiveFrom(ctx, nc, sequence)
	if a == nil || err != nil || sequence < a.First {
		return m, false, err
	}
	for _, partition := range []int{likely, allPartitions} {
		switch found, err := a.Find(ctx, partition, sequence, math.MinInt64); {
		case err != nil:
			return m, false, err
		case found != nil && found.Sequence == sequence:
			return storedOf(found), true, nil
		}
	}
	return m, false, nil
}

// logStart locates the messages of a partition from some position on.
type logStart struct {
	consumer consumer              // for those in the stream
	archive  *topicarchive.Archive // nil if the position follows it
	sequence uint64                // the position in the archive
	archived uint64                // the number of messages there
}

// seek returns a start whose consumer the caller must delete.
func (t Topic) seek(ctx context.Context, nc *nats.Conn, partition int, from startAt) (at logStart, err error) {
	for local := from; ; local = (startAt{sequence: at.archive.Last + 1}) {
		if at.consumer, err = createConsumer(ctx, nc, t, partition, local); err != nil || from.end {
			return at, err
		}
		a, err := t.archiveFrom(ctx, nc, max(local.sequence, 1))
		if err == nil && (a == nil || local.time.After(time.Unix(0, a.LastTime))) {
			if err = at.locate(ctx, partition, from); err == nil {
				return at, nil
			}
		}
		if at.consumer.delete(nc); err != nil {
			return at, err
		}
		at.archive = a
	}
}

func (at *logStart) locate(ctx context.Context, partition int, from startAt) (err error) {
	if at.archive == nil {
		return nil
	}
	if at.sequence = max(from.sequence, at.archive.First); from.time.After(time.Unix(0, 0)) {
		m, err := at.archive.Find(ctx, partition, 0, from.time.UnixNano())
		if at.sequence = at.archive.Last + 1; m == nil || err != nil {
			return err
		}
		at.sequence = m.Sequence
	}
	at.archived, err = at.archive.Count(ctx, partition, at.sequence)
	return err
}

var missingReasons = map[topicarchive.Cause]string{
	topicarchive.Expired:           "the topic's retention removed the records before they were read",
	topicarchive.Lost:              "the records were purged, deleted or lost before they were copied to the object store",
	topicarchive.TombstonesRemoved: "compaction removed tombstones before they were read; the topic's tombstone retention must exceed the lag of its readers",
}

// archiveLoss returns what a reader misses if the sequences in a range have no message for it. The archive can be nil.
func (t Topic) archiveLoss(a *topicarchive.Archive, partition int, from, to, base uint64) *connector.DataLost {
	if a == nil {
		return nil
	}
	missing, cause := a.Missing(partition, topicarchive.Range{From: from, To: to}, base)
	if cause == topicarchive.NothingMissing {
		return nil
	}
	lost := t.lost(partition, missing.From, missing.To, missingReasons[cause])
	if partition == allPartitions {
		lost.Split = t.Name
	}
	return lost
}

// appends reports whether each record is a row of its own, which compaction must not remove.
func (c *SourceConfig) appends() bool { return c.NewDecoder != nil && c.NewKeys == nil }

// passArchived checks a range of sequences that the reader passes without a message.
func (r *reader) passArchived(a *topicarchive.Archive, from, to uint64) error {
	if a == nil {
		return nil
	}
	if a.Compaction.Through > r.there { // a record before a bounded reader's end may have been replaced by one after it
		r.last = max(r.last, a.Compaction.Through)
	}
	lost := r.cfg.Topic.archiveLoss(a, r.partition, from, to, r.base)
	replaced := a.Compaction.Replaced[r.partition]
	required := replaced > r.base || r.cfg.Retracts && r.cfg.OnDataLost != connector.SkipLoss
	if lost == nil && r.cfg.appends() && from <= min(to, replaced) && required {
		lost = r.lost(from, replaced, "compaction replaced records before they were read, and the table has no primary key")
	}
	if lost == nil {
		return nil
	}
	err := r.skip(lost)
	if err == nil {
		r.base = a.Compaction.Through // the loss is reported once
	}
	return err
}

// Bounds returns the first and the last sequence of a shard's log.
func Bounds(ctx context.Context, nc *nats.Conn, t Topic) (first, last uint64, err error) {
	s, err := t.Normalize().logInfo(ctx, nc)
	return s.first, s.last, err
}
