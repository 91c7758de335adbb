package jetstream

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// producers records the writers of the messages that the readers of a source have received.
type producers struct {
	pipelines, others atomic.Bool
}

// note classifies a message by its subject. at is the length of the partition's prefix.
func (p *producers) note(subject string, at int) {
	seen := &p.others
	if isFromPipeline(subject, at) {
		seen = &p.pipelines
	}
	if !seen.Load() {
		seen.Store(true)
	}
}

func isFromPipeline(subject string, at int) bool {
	return len(subject) > at && (subject[at] == 'w' || subject[at] == 'a')
}

// prefixLength returns the length of the part that all subjects of a partition share.
func (t Topic) prefixLength(partition int) int {
	return len(strings.TrimSuffix(t.PartitionFilter(partition), ">"))
}

// Producers reports whether the source has received records from pipelines, and from other producers. A record counts
// before a reader returns it.
func (s *Source) Producers() (pipelines, others bool) {
	return s.cfg.producers.pipelines.Load(), s.cfg.producers.others.Load()
}

// TopicName returns the namespace and the name of the source's topic.
func (s *Source) TopicName() (namespace, name string) { return s.cfg.Topic.Namespace, s.cfg.Topic.Name }

// Ends is the end of each partition of a topic at some time.
type Ends struct {
	Incarnation uint64 `json:"incarnation"`
	// Sequences has the last sequence of each partition, or 0 if the partition is empty.
	Sequences []uint64 `json:"sequences"`
	// Stored is when the topic received its last message.
	Stored time.Time `json:"-"`

	total uint64 // the sum of the last sequences of all streams
}

// ReadEnds returns the current ends of a topic. It returns known, which can be nil, if nothing has been appended since.
func ReadEnds(ctx context.Context, nc *nats.Conn, t Topic, known *Ends) (*Ends, error) {
	t = t.Normalize()
	e := &Ends{Incarnation: t.Incarnation, Sequences: make([]uint64, t.Partitions)}
	for _, shard := range t.Shards() {
		s, err := shard.logInfo(ctx, nc)
		if t.Late && errors.Is(err, ErrNoTopic) {
			return e, nil
		}
		if err != nil {
			return nil, err
		}
		e.total += s.last
		if at := time.Unix(0, s.lastStored); s.messages > 0 && at.After(e.Stored) {
			e.Stored = at
		}
	}
	if known != nil && known.Incarnation == e.Incarnation && known.total == e.total && known.Stored.Equal(e.Stored) {
		return known, nil
	}
	return e, concurrently(t.Partitions, func(partition int) (err error) {
		e.Sequences[partition], err = LastSequence(ctx, nc, t, partition)
		return err
	})
}

// Reached reports whether a split has been read to its end. A nil position means that nothing was read.
func (e *Ends) Reached(split string, at connector.Position) bool {
	partition, err := strconv.Atoi(split)
	if err != nil || partition < 0 || partition >= len(e.Sequences) {
		return false
	}
	if at == nil {
		return e.Sequences[partition] == 0
	}
	p, err := parsePosition(at)
	return err == nil && p.Incarnation == e.Incarnation && p.next() > e.Sequences[partition]
}
