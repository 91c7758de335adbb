package jetstream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
)

// stored is one message as the stream's leader has it.
type stored struct {
	Subject  string    `json:"subject"`
	Sequence uint64    `json:"seq"`
	Header   []byte    `json:"hdrs"`
	Data     []byte    `json:"data"`
	Time     time.Time `json:"time"`

	decoded nats.Header // replaces Header for an archived message
}

func (m stored) headers() nats.Header {
	if len(m.Header) == 0 {
		return m.decoded
	}
	h, err := nats.DecodeHeadersMsg(m.Header)
	if err != nil {
		return nil
	}
	return h
}

type messageQuery struct {
	Sequence uint64 `json:"seq,omitempty"`
	Last     string `json:"last_by_subj,omitempty"`
	Next     string `json:"next_by_subj,omitempty"`
}

// message reads one message from the stream's leader; false if there is none.
// Direct gets, which a follower may answer with old news, are not used.
func (t Topic) message(ctx context.Context, nc *nats.Conn, q messageQuery) (stored, bool, error) {
	var answer struct {
		apiError
		Message *stored `json:"message"`
	}
	if err := request(ctx, nc, "STREAM.MSG.GET."+t.Stream, q, &answer); err != nil {
		return stored{}, false, fmt.Errorf("cannot read a message from stream %s: %w", t.Stream, t.explainOffline(ctx, nc, err))
	}
	switch {
	case answer.notFound():
		return stored{}, false, nil
	case answer.Error != nil:
		return stored{}, false, fmt.Errorf("cannot read a message from stream %s: %w", t.Stream, answer.Error)
	case answer.Message == nil:
		return stored{}, false, fmt.Errorf("cannot read a message from stream %s: the response contains no message", t.Stream)
	}
	return *answer.Message, true, nil
}

// LastSequence is the sequence of a partition's last message, 0 if it has none.
func LastSequence(ctx context.Context, nc *nats.Conn, t Topic, partition int) (uint64, error) {
	t = t.shardOf(partition)
	m, _, err := t.message(ctx, nc, messageQuery{Last: t.PartitionFilter(partition)})
	if err != nil {
		return 0, err
	}
	a, err := t.archiveFrom(ctx, nc, max(m.Sequence, 1))
	if a == nil {
		return m.Sequence, err
	}
	return a.Total.Extent(partition).Last, err
}

// PartitionInfo is how a partition stands.
type PartitionInfo struct {
	Partition    int
	Messages     uint64
	LastSequence uint64
}

// StreamInfo is the state of one stream of a topic.
type StreamInfo struct {
	Name, Leader                string
	Messages, Bytes             uint64
	FirstSequence, LastSequence uint64
}

// Info is how a topic stands.
type Info struct {
	Messages, Bytes             uint64
	FirstSequence, LastSequence uint64 // 0 if there are several streams
	// ArchivedMessages is the part of Messages that is in the object store. ArchivedBytes is not part of Bytes.
	ArchivedMessages, ArchivedBytes uint64
	Replicas                        int
	Partitions                      []PartitionInfo
	Streams                         []StreamInfo
}

// Describe asks the streams' leaders how a topic stands.
func Describe(ctx context.Context, nc *nats.Conn, t Topic) (Info, error) {
	t = t.Normalize()
	states, err := t.states(func(shard Topic) (state, error) { return shard.logInfo(ctx, nc) })
	if t.Late && errors.Is(err, ErrNoTopic) {
		info := Info{Replicas: t.Replicas}
		for p := range t.Partitions {
			info.Partitions = append(info.Partitions, PartitionInfo{Partition: p})
		}
		return info, nil
	}
	if err != nil {
		return Info{}, err
	}
	info := Info{Replicas: standingOf(states).Replicas}
	for i, s := range states {
		info.Messages += s.messages
		info.Bytes += s.bytes
		if s.archive != nil {
			info.ArchivedMessages += s.archive.Total.Extent(allPartitions).Messages
			info.ArchivedBytes += uint64(s.archive.Total.Bytes)
		}
		info.Streams = append(info.Streams, StreamInfo{t.shardOf(i).Stream, s.server, s.messages, s.bytes, s.first, s.last})
	}
	if !t.Sharded() {
		info.FirstSequence, info.LastSequence = states[0].first, states[0].last
	}
	for p := range t.Partitions {
		part := PartitionInfo{Partition: p}
		if part.LastSequence, err = LastSequence(ctx, nc, t, p); err != nil {
			return Info{}, err
		}
		if part.Messages, err = t.count(ctx, nc, p, 0); err != nil {
			return Info{}, err
		}
		info.Partitions = append(info.Partitions, part)
	}
	return info, nil
}

// count asks how many messages a partition holds from a sequence on, 0 for all:
// what would wait for a consumer that starts there.
func (t Topic) count(ctx context.Context, nc *nats.Conn, partition int, from uint64) (uint64, error) {
	at, err := t.shardOf(partition).seek(ctx, nc, partition, startAt{sequence: from})
	if err != nil {
		return 0, err
	}
	at.consumer.delete(nc)
	return at.archived + at.consumer.pending, nil
}
