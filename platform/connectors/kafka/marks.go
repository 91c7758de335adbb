package kafka

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/weirstream/weir/platform/record/connector"
)

// A writer has one connector.Mark per partition number, whose detail is the topic's name. Kafka replicates the writer's
// consumer group and each partition separately, so either can be rolled back alone. The group's offset for a partition
// is therefore the checkpoint, and its metadata locates the transaction's last record in that partition.
//
// A missing offset proves nothing, because Kafka deletes offsets when they expire and when their topic is deleted.

const receiptFormat = "the last published checkpoint; its last record has offset %d and producer ID %d"

// receipt locates a record that a writer has published.
type receipt struct{ offset, producer int64 }

func (r receipt) String() string { return fmt.Sprintf(receiptFormat, r.offset, r.producer) }

func parseReceipt(metadata string) (r receipt, ok bool) {
	_, err := fmt.Sscanf(metadata, receiptFormat, &r.offset, &r.producer)
	return r, err == nil
}

// writerPlace is a partition that a transactional ID writes to.
type writerPlace struct {
	name string
	place
}

func newMark(m connector.Mark, at place) connector.Mark {
	m.Part = int(at.partition)
	m.Detail, _ = json.Marshal(at.topic)
	return m
}

func placeOf(m connector.Mark) place {
	at := place{partition: int32(m.Part)}
	_ = json.Unmarshal(m.Detail, &at.topic) // the mark of another connector matches no topic
	return at
}

// marksOf returns the marks of a prepared transaction.
func (s *Sink) marksOf(t *connector.Transaction) (marks []connector.Mark) {
	topics := map[int32]string{}
	for _, c := range t.Chunks {
		if p, err := openPart(c); err == nil {
			if topics[p.partition] = p.topic; p.topic == "" {
				topics[p.partition] = s.cfg.Topic
			}
		}
	}
	for _, partition := range slices.Sorted(maps.Keys(topics)) {
		marks = append(marks, newMark(t.NewMark(), place{topics[partition], partition}))
	}
	return marks
}

// CheckMarks implements connector.RollbackDetector.
func (s *Sink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	s.publisher.mu.Lock()
	defer s.publisher.mu.Unlock()
	for len(marks) > 0 {
		w, n := marks[0].Writer, 1
		for n < len(marks) && marks[n].Writer == w {
			n++
		}
		name := s.publisher.name(w)
		offsets, err := s.client.offsetsCovering(ctx, name, marks[:n])
		if err == nil {
			err = s.publisher.compareMarks(ctx, name, offsets, marks[:n])
		}
		if err != nil {
			return err
		}
		marks = marks[n:]
	}
	return nil
}

// offsetsCovering is like groupOffsets, but does not wait for an open transaction if the committed offsets already have all
// marks. After a crash, that transaction remains open until the next publication, which waits for the check.
func (c *client) offsetsCovering(ctx context.Context, name string, marks []connector.Mark) (kadm.OffsetResponses, error) {
	offsets, err := c.admin.FetchOffsets(ctx, name)
	missing := func(m connector.Mark) bool {
		at := placeOf(m)
		o, ok := offsets.Lookup(at.topic, at.partition)
		return !ok || o.Err != nil || o.At < int64(m.Checkpoint)
	}
	if err != nil || slices.ContainsFunc(marks, missing) {
		return c.groupOffsets(ctx, name)
	}
	return offsets, nil
}

// ReadMarks implements connector.RollbackDetector. It omits the marks whose records are lost.
func (s *Sink) ReadMarks(ctx context.Context, w connector.WriterID) (marks []connector.Mark, err error) {
	s.publisher.mu.Lock()
	defer s.publisher.mu.Unlock()
	name := s.publisher.name(w)
	offsets, err := s.client.groupOffsets(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, o := range offsets.Sorted() {
		if o.At <= 0 {
			continue
		}
		m := newMark(connector.Mark{Writer: w, Checkpoint: uint64(o.At)}, place{o.Topic, o.Partition})
		if err := s.publisher.compareMarks(ctx, name, offsets, []connector.Mark{m}); err == nil {
			marks = append(marks, m)
		} else if !errors.As(err, new(*connector.OutputLost)) {
			return nil, err
		}
	}
	return marks, nil
}

// compareMarks compares one writer's marks with the offsets of its group, and those with the partitions. The lock is held.
func (p *publisher) compareMarks(ctx context.Context, name string, offsets kadm.OffsetResponses, marks []connector.Mark) error {
	marks = slices.SortedFunc(slices.Values(marks), func(a, b connector.Mark) int { return int(int64(b.Checkpoint - a.Checkpoint)) })
	newest := map[string]int64{}
	offsets.Each(func(o kadm.OffsetResponse) { newest[o.Topic] = max(newest[o.Topic], o.At) })
	var topics []string
	for _, m := range marks {
		topic := placeOf(m).topic
		if found := uint64(newest[topic]); found != 0 && found < m.Checkpoint {
			return m.Lost("Kafka topic "+topic, found)
		} else if found != 0 && !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	if len(topics) == 0 {
		return nil
	}
	ends, err := p.client.admin.ListEndOffsets(ctx, topics...)
	if err != nil && len(ends) == 0 {
		return p.client.explain(err)
	}
	for _, m := range marks {
		at := placeOf(m)
		o, _ := offsets.Lookup(at.topic, at.partition)
		r, ok := parseReceipt(o.Metadata)
		end, listed := ends.Lookup(at.topic, at.partition)
		if !ok || o.At < int64(m.Checkpoint) || !listed || end.Err != nil { // an unavailable partition is checked later
			continue
		}
		if held, err := p.holds(ctx, writerPlace{name, at}, r, end); err != nil {
			return err
		} else if !held { // it is unknown where the loss begins
			return m.Lost(fmt.Sprintf("partition %d of Kafka topic %s", at.partition, at.topic), 0)
		}
	}
	return nil
}

// holds reports whether a partition still contains a record, or has removed it by retention or compaction. A partition
// loses records only when its leader epoch changes, and only then is the record read, in case its offset was reused.
func (p *publisher) holds(ctx context.Context, at writerPlace, r receipt, end kadm.ListedOffset) (bool, error) {
	if end.Offset <= r.offset {
		return false, nil
	}
	if epoch, ok := p.epochs[at]; ok && epoch == end.LeaderEpoch {
		return true, nil
	}
	batch, err := p.fetchBatch(ctx, at.place, r.offset)
	if err != nil {
		p.topics.stale(at.topic)
		return false, fmt.Errorf("cannot read offset %d of partition %d: %w", r.offset, at.partition, err)
	}
	if len(batch) >= batchHead {
		first, producer := int64(binary.BigEndian.Uint64(batch)), int64(binary.BigEndian.Uint64(batch[43:]))
		if last := first + int64(binary.BigEndian.Uint32(batch[23:])); first <= r.offset && r.offset <= last && producer != r.producer {
			return false, nil
		}
	}
	p.epochs[at] = end.LeaderEpoch
	return true, nil
}

// fetchBatch returns the first record batch at or after an offset, or nil if retention has removed the offset.
func (p *publisher) fetchBatch(ctx context.Context, at place, offset int64) ([]byte, error) {
	of, err := p.topics.fresh(ctx, at.topic)
	if err != nil || int(at.partition) >= len(of.leaders) {
		return nil, err
	}
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = at.partition, offset, batchHead
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID, topic.Partitions = at.topic, of.id, []kmsg.FetchRequestTopicPartition{partition}
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{topic}
	answer, err := p.client.Broker(int(of.leaders[at.partition])).Request(ctx, req)
	if err != nil {
		return nil, err
	}
	got := answer.(*kmsg.FetchResponse)
	if len(got.Topics) != 1 || len(got.Topics[0].Partitions) != 1 {
		return nil, errors.Join(errors.New("the response does not contain the partition"), kerr.ErrorForCode(got.ErrorCode))
	}
	fetched := got.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(fetched.ErrorCode); !errors.Is(err, kerr.OffsetOutOfRange) {
		return fetched.RecordBatches, err
	}
	return nil, nil
}
