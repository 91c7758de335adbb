// Package jetstream keeps topics as JetStream streams and connects Weir to
// them: a client that publishes, a reader for people, an exactly-once source and
// an exactly-once sink. It must not know tasks, who coordinates checkpoints or
// where the catalog is kept.
package jetstream

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Layout says what stands in a topic's messages when Weir writes them.
type Layout string

// The layouts.
const (
	Frames  Layout = "frames"  // stored frames of many records
	Records Layout = "records" // one record a message, for readers outside Weir
)

// Limits of a topic.
const (
	MaxPartitions     = 256
	DefaultPartitions = 8
	DefaultNamespace  = "default"
)

// Topic describes a topic and the JetStream streams that store it. It is a copy of the catalog's entry, is passed by
// value, and holds no connection. Normalize fills in its defaults.
//
// Invariants:
//   - The number of partitions is fixed, and Partition computes the same hash as the NATS subject mapping. Records with
//     the same key therefore stay in order, whether Weir or a plain NATS client publishes them.
//   - A partition is a set of subjects in one stream; see internalRoot. The partitions of a stream share its sequence
//     numbers, so gaps within a partition are normal, and sequences of different streams cannot be compared.
//   - Incarnation changes when a topic is recreated under the same name. Streams and positions store it, so that an old
//     position is never applied to the sequences of a new stream.
//   - Stream names and subjects are stored in NATS, so their forms cannot change without a migration.
type Topic struct {
	Namespace   string
	Name        string
	Partitions  int
	Layout      Layout
	Stream      string // the JetStream stream that holds it; empty: StreamName
	Subject     string // plain clients publish to <Subject>.<key>; empty: the name, with "<namespace>:" in front outside default
	Incarnation uint64
	MaxAge      time.Duration // 0: kept for ever
	MaxBytes    int64         // 0: no limit
	MaxMessages int64         // 0: no limit
	Replicas    int           // 0: 1
	// Late: it has no stream before somebody writes or follows it; see late.go.
	Late bool
	// FrameBytes is the size at which sinks close a frame; 0: as fits a stream of
	// records. What an exactly-once sink shows of a checkpoint is published frame after
	// frame, so few large ones are there sooner.
	FrameBytes int
	// Begins is what is read before the topic's own records; nil: nothing.
	Begins *Beginning
	// Streams is the number of streams that share the partitions; 0 means 1. See shard.go.
	Streams int
	// Owner is the ID of the cluster. It is recorded in new streams; see owner.go.
	Owner string
	// FormerOwner is another ID that the cluster has recorded in streams.
	FormerOwner string `json:"-"`
	// Inherited is set if another catalog has the topic too, so that a stream without an owner is not this cluster's.
	Inherited bool `json:"-"`

	// Tiering is nil unless the topic keeps its history in the object store.
	Tiering *Tiering `json:"-"`

	shard int // 0: the whole topic; otherwise the number of its stream, plus 1
}

// Normalize fills in defaults.
func (t Topic) Normalize() Topic {
	if t.Namespace == "" {
		t.Namespace = DefaultNamespace
	}
	if t.Partitions == 0 {
		t.Partitions = DefaultPartitions
	}
	if t.Layout == "" {
		t.Layout = Frames
	}
	if t.Stream == "" {
		t.Stream = StreamName(t.Namespace, t.Name)
	}
	if t.Subject == "" {
		t.Subject = t.Name
		if t.Namespace != DefaultNamespace {
			t.Subject = t.Namespace + ":" + t.Name
		}
	}
	if t.Replicas == 0 {
		t.Replicas = 1
	}
	return t
}

// Validate says what is wrong with a normalized topic.
func (t Topic) Validate() error {
	if err := checkNamespace(t.Namespace); err != nil {
		return err
	}
	if err := CheckName(t.Name); err != nil {
		return err
	}
	switch {
	case t.Partitions < 1 || t.Partitions > MaxPartitions:
		return fmt.Errorf("topic %s: invalid partition count %d; use 1 to %d", t.Name, t.Partitions, MaxPartitions)
	case t.Layout != Frames && t.Layout != Records:
		return fmt.Errorf("topic %s: invalid layout %q; use %s or %s", t.Name, t.Layout, Frames, Records)
	case t.MaxAge < 0 || t.MaxBytes < 0 || t.MaxMessages < 0:
		return fmt.Errorf("topic %s: retention limits must not be negative; omit them for no limit", t.Name)
	case t.FrameBytes < 0 || t.FrameBytes > MaxFrameBytes:
		return fmt.Errorf("topic %s: invalid size for columnar messages (%d bytes); the maximum is %d", t.Name, t.FrameBytes, MaxFrameBytes)
	case t.Subject == "" || strings.ContainsAny(t.Subject, ">* \t\r\n") || strings.HasPrefix(t.Subject, "$"):
		return fmt.Errorf("topic %s: invalid subject %q: it must not contain spaces or wildcards, or start with $", t.Name, t.Subject)
	case t.Stream == "" || strings.ContainsAny(t.Stream, ">*. /\\\t\r\n"):
		return fmt.Errorf("topic %s: invalid stream name %q: it must not contain spaces, dots, slashes or wildcards", t.Name, t.Stream)
	}
	return t.validateStreams()
}

// StreamName is the stream of a topic that has one for itself. The plus sign,
// which no name has, keeps (a, b_c) and (a_b, c) apart.
func StreamName(namespace, topic string) string { return "WEIR_" + namespace + "+" + nameToken(topic) }

// internalRoot is where a topic's messages stand, however they came:
//
//	weir.t.<namespace>.<topic>.<partition>.k.<key>     by plain clients
//	weir.t.<namespace>.<topic>.<partition>.r           by our client
//	weir.t.<namespace>.<topic>.<partition>.a           by an at-least-once sink
//	weir.t.<namespace>.<topic>.<partition>.w.<writer>  by an exactly-once sink
const internalRoot = "weir.t."

func (t Topic) root() string { return internalRoot + t.Namespace + "." + nameToken(t.Name) + "." }

// PartitionFilter matches every message of a partition.
func (t Topic) PartitionFilter(partition int) string {
	if partition == allPartitions {
		return t.root() + ">"
	}
	return t.root() + strconv.Itoa(partition) + ".>"
}

// recordSubject is where our client publishes.
func (t Topic) recordSubject(partition int) string { return t.root() + strconv.Itoa(partition) + ".r" }

// sinkSubject is where at-least-once sinks publish.
func (t Topic) sinkSubject(partition int) string { return t.root() + strconv.Itoa(partition) + ".a" }

// writerSubject belongs to one writer of an exactly-once sink alone.
func (t Topic) writerSubject(partition int, writer string) string {
	return t.root() + strconv.Itoa(partition) + ".w." + writer
}

// PublicSubject is where a plain NATS client publishes a record of that key:
// <topic>.<key> in the namespace default, <namespace>:<topic>.<key> elsewhere.
// The key is one token: no blanks, dots or wildcards.
func (t Topic) PublicSubject(key string) string { return t.Subject + "." + key }

// PublishExample is a command line that works as it stands.
func (t Topic) PublishExample(url string) string {
	line := "nats pub " + t.PublicSubject("some-key") + " '" + `{"hello":"weir"}` + "'"
	if url != "" {
		line += " --server " + url
	}
	return line
}

// ConsumeExamples returns a command line for each stream that prints its records. It returns none for the layout frames,
// which plain clients cannot decode.
func (t Topic) ConsumeExamples(url, domain string) []string {
	if t.Layout != Records {
		return nil
	}
	flags := " --all --server " + url
	if domain != "" {
		flags += " --js-domain " + domain
	}
	var lines []string
	for _, shard := range t.Shards() {
		lines = append(lines, "nats sub --stream "+shard.Stream+flags)
	}
	return lines
}

// subjectKey gives the key that a plain client put into the subject.
func subjectKey(subject string) ([]byte, bool) {
	// weir t ns topic partition k key: only the last token may be anything.
	for range 5 {
		i := strings.IndexByte(subject, '.')
		if i < 0 {
			return nil, false
		}
		subject = subject[i+1:]
	}
	key, ok := strings.CutPrefix(subject, "k.")
	if !ok {
		return nil, false
	}
	return []byte(key), true
}

// Errors that callers branch on.
var (
	ErrNoTopic     = errors.New("the topic's JetStream stream does not exist")
	ErrTopicExists = errors.New("topic already exists")
	ErrUnfit       = errors.New("the JetStream stream is not compatible with the topic")
	ErrFewServers  = errors.New("the NATS cluster has too few servers for the requested number of replicas")
	ErrFull        = errors.New("JetStream has no storage space left")
)
