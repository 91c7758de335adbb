package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrortarget"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// Mirror writes the tables of a mirror to topics.
var Mirror = connector.Connector{
	Name:    Name + mirror.Suffix,
	Doc:     "One topic in this cluster per table, as the destination of a mirror.",
	Example: mirrortarget.Example(`'type' = 'topic'`),
	Catalog: &connector.Catalog{Types: []string{Name}, MirrorTypes: mirror.StringTimes},
	Sink:    &connector.SinkKind{Spec: mirrorSpec, About: aboutMirror, Open: openMirror},
}

var mirrorSpec = connector.Spec{
	Kind: "topic-mirror sink",
	Doc: "Writes each table to the topic SCHEMA-TABLE as keyed JSON records, with a tombstone for each delete. A missing topic is created " +
		"in the pipeline's namespace.",
	Fields: slices.Concat([]connector.Field{mirror.SchemaField,
		{Name: "partitions", Type: connector.Number, Role: connector.RoleTuning, Default: "1", Doc: "The number of partitions of a new topic."},
	}, mirrortarget.Fields(sinkSpec, "codec")),
}

const maxTopicName = 63

var mirrorPrefix = lazyregexp.New(`^\w[\w-]{0,31}$`)

func aboutMirror(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	if n := v.Number("partitions"); n < 1 || n > jetstream.MaxPartitions {
		return connector.SinkTraits{}, mirrorSpec.Fault("partitions", "expected 1 to %d, got %d", jetstream.MaxPartitions, n)
	}
	return mirrortarget.About(mirrorSpec, v, rows, mirrorPrefix)
}

func openMirror(_ context.Context, env connector.Env, v connector.Values, _ *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
	codec, err := frame.ParseCodec(v.Text("codec"))
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return &mirrorSink{cluster: env.Ours.(Cluster), prefix: v.Text(mirror.SchemaField.Name) + "-", partitions: int(v.Number("partitions")),
		codec: codec, sinks: map[target]*jetstream.Sink{}}, nil
}

// mirrorSink combines the transactions of one sink per topic.
type mirrorSink struct {
	mirrortarget.Tables
	cluster    Cluster
	prefix     string
	partitions int
	codec      frame.Codec

	mu    sync.Mutex
	sinks map[target]*jetstream.Sink
}

// target identifies the topic of a table.
type target struct {
	Table string `json:"table"`
	ID    string `json:"id"`
}

func topicID(t jetstream.Topic) string { return strconv.FormatUint(t.Incarnation, 10) }

func (s *mirrorSink) topicName(table string) string {
	return mirrortarget.Name(s.prefix, table, maxTopicName)
}

func (s *mirrorSink) find(ctx context.Context, to target) (jetstream.Topic, error) {
	name := s.topicName(to.Table)
	t, err := s.cluster.Find(ctx, name)
	if errors.Is(err, connector.ErrPermanent) || err == nil && topicID(t) != to.ID {
		err = mirrortarget.TopicDeleted(name)
	}
	return t, err
}

// sink returns the sink of a target. It calls find on first use.
func (s *mirrorSink) sink(to target, find func() (jetstream.Topic, error)) (*jetstream.Sink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sink := s.sinks[to]; sink != nil {
		return sink, nil
	}
	t, err := find()
	if err != nil {
		return nil, err
	}
	sink, err := jetstream.NewSink(s.cluster.NATS, jetstream.SinkConfig{Topic: t, Schema: schema.Raw(), Raw: true, Key: "key", Codec: s.codec})
	if err == nil {
		s.sinks[to] = sink
	}
	return sink, err
}

// use calls do with the sink of a target. If the topic has been deleted, it stops the table instead of failing.
func (s *mirrorSink) use(ctx context.Context, to target, do func(*jetstream.Sink) error) error {
	sink, err := s.sink(to, func() (jetstream.Topic, error) { return s.find(ctx, to) })
	if err == nil {
		err = do(sink)
	}
	if err != nil && connector.ClassOf(err) != connector.BadRecord {
		if _, why := s.find(ctx, to); errors.As(why, new(*mirrortarget.TableError)) {
			s.Stop(to.Table, to.ID, why)
			return nil
		}
	}
	return err
}

// Hooks implements connector.HookProvider.
func (s *mirrorSink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{Secure: s.Secure, StaleTables: s.StaleTables, Rollbacks: s}
}

func (s *mirrorSink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	return mirrortarget.NewRecordWriter(ctx, &s.Tables, &mirrorWriter{sink: s, id: id, open: map[target]connector.Writer{}}), nil
}

func (s *mirrorSink) Close() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sink := range s.sinks {
		err = errors.Join(err, sink.Close())
	}
	return err
}

// mirrorWriter implements mirrortarget.Topics. A topic's writer lasts for one transaction, so an idle table has no buffers.
type mirrorWriter struct {
	sink  *mirrorSink
	id    connector.WriterID
	open  map[target]connector.Writer
	bytes int
}

func (w *mirrorWriter) Create(ctx context.Context, table string, requireEmpty bool) (string, error) {
	name := w.sink.topicName(table)
	t, err := w.sink.cluster.Ensure(ctx, name, w.sink.partitions)
	if err != nil {
		if err = fmt.Errorf("create topic %s: %w", name, err); errors.Is(err, connector.ErrPermanent) {
			err = &mirrortarget.TableError{Err: err}
		}
		return "", err
	}
	if requireEmpty {
		if found, err := w.sink.hasRecords(ctx, t); err != nil {
			return "", fmt.Errorf("inspect topic %s: %w", name, err)
		} else if found {
			return "", mirrortarget.UnknownRows("topic " + name)
		}
	}
	_, err = w.sink.sink(target{table, topicID(t)}, func() (jetstream.Topic, error) { return t, nil }) // Find may not see it yet
	return topicID(t), err
}

func (w *mirrorWriter) Append(ctx context.Context, table, id string, records *batch.Batch) error {
	to := target{table, id}
	for row := range records.Len() { // a writer does not count its open frames, which add up over many topics
		w.bytes += len(records.Columns[0].BytesAt(row)) + len(records.Columns[1].BytesAt(row))
	}
	return w.sink.use(ctx, to, func(sink *jetstream.Sink) error {
		if w.open[to] == nil {
			opened, err := sink.Open(ctx, w.id)
			if err != nil {
				return err
			}
			w.open[to] = opened
		}
		return w.open[to].Write(records)
	})
}

func (w *mirrorWriter) Buffered() int { return w.bytes }

func (*mirrorWriter) Recycle(connector.Transaction) {}

func (w *mirrorWriter) Close() (err error) {
	for _, open := range w.open {
		err = errors.Join(err, open.Close())
	}
	clear(w.open)
	w.bytes = 0
	return err
}
