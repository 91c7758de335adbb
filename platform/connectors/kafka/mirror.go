package kafka

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrortarget"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Mirror writes the tables of a mirror to Kafka topics.
var Mirror = connector.Connector{
	Name:    "kafka-mirror",
	Doc:     "One Kafka topic per table, as the destination of a mirror.",
	Example: mirrortarget.Example(`'type' = 'kafka', 'brokers' = 'localhost:9092'`),
	Catalog: &connector.Catalog{Types: []string{"kafka"}, MirrorTypes: mirror.StringTimes},
	Sink:    &connector.SinkKind{Spec: mirrorSpec, About: aboutMirror, Open: openMirror},
}

var mirrorSpec = connector.Spec{
	Kind: "kafka-mirror sink",
	Doc: "Writes each table to the topic SCHEMA.TABLE as keyed JSON records, with a tombstone for each delete. A missing topic is created " +
		"with cleanup.policy=compact. All tables share one transactional producer.",
	Fields: slices.Concat([]connector.Field{brokersField, mirror.SchemaField,
		{Name: "partitions", Type: connector.Number, Role: connector.RoleTuning, Doc: "The number of partitions of a new topic. Defaults to the brokers' setting."},
		{Name: "replication_factor", Type: connector.Number, Role: connector.RoleTuning, Doc: "The replication factor of a new topic. Defaults to the brokers' setting."},
		{Name: "max_message_bytes", Type: connector.Size, Role: connector.RoleTuning, Doc: "The max.message.bytes of a new topic. A larger row becomes a dead letter. Defaults to the brokers' setting."},
	}, clusterFields, mirrortarget.Fields(sinkSpec, "compression", "transactional_id_prefix", "transaction_timeout")),
}

const maxTopicName = 249

var (
	mirrorPrefix  = lazyregexp.New(`^[\w.-]{1,128}$`)
	creationRetry = backoff.Policy{Initial: 5 * time.Millisecond, Max: time.Second}
	// topicErrors concern one topic, and retrying does not help.
	topicErrors = []error{kerr.TopicAuthorizationFailed, kerr.InvalidTopicException, kerr.PolicyViolation, kerr.InvalidPartitions, kerr.InvalidReplicationFactor, kerr.InvalidConfig}
)

func aboutMirror(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits, err := mirrortarget.About(mirrorSpec, v, rows, mirrorPrefix)
	for _, name := range []string{"partitions", "replication_factor"} {
		if n := v.Number(name); v.Has(name) && (n < 1 || n > math.MaxInt16) {
			return traits, mirrorSpec.Fault(name, "expected 1 to %d, got %d", math.MaxInt16, n)
		}
	}
	if v.Duration("transaction_timeout") < time.Second {
		return traits, mirrorSpec.Fault("transaction_timeout", "the timeout must be at least 1s")
	}
	if err == nil {
		_, err = clusterOf(mirrorSpec, connector.Env{}, v)
	}
	return traits, err
}

func openMirror(ctx context.Context, env connector.Env, v connector.Values, _ *schema.Schema, _ connector.SinkPlan) (_ connector.Sink, err error) {
	cfg := SinkConfig{Schema: schema.Raw(), Guarantee: connector.ExactlyOnce, Compression: v.Text("compression"),
		Prefix: v.Text("transactional_id_prefix"), TransactionTimeout: v.Duration("transaction_timeout")}
	if cfg.Cluster, err = clusterOf(mirrorSpec, env, v); err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg.Hear = func(reason string) { connector.ReportRetry(ctx, reason) }
	s := &mirrorSink{options: v}
	if s.Sink, err = NewSink(cfg); err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return s, nil
}

// mirrorSink is a Sink whose records name their topics.
type mirrorSink struct {
	*Sink
	mirrortarget.Tables
	options connector.Values
	written sync.Map // topic name → *mirrorTopic
}

type mirrorTopic struct {
	table, id, name string
	traits          *traits // only for the writer
}

// Hooks implements connector.HookProvider.
func (s *mirrorSink) Hooks() connector.SinkHooks {
	hooks := s.Sink.Hooks()
	hooks.Rollbacks = s
	hooks.StaleTables = s.StaleTables
	return hooks
}

func (s *mirrorSink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	if !connector.CallerOf(ctx).Restored {
		if err := s.client.ask(ctx, s.client.Ping); err != nil {
			return nil, err
		}
	}
	w, err := s.Sink.Open(ctx, id)
	if err != nil {
		return nil, err
	}
	return mirrortarget.NewRecordWriter(ctx, &s.Tables, &mirrorWriter{writer: w.(*writer), mirror: s, tables: map[string]*mirrorTopic{}}), nil
}

// describe returns the traits of a topic without the caches, which would delay the use of each new topic.
func (s *mirrorSink) describe(ctx context.Context, name string) (*traits, error) {
	s.topics.stale(name)
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	if err := s.client.ask(ctx, func(ctx context.Context) error {
		got, err := req.RequestWith(ctx, s.client.Client)
		if err != nil || len(got.Topics) == 0 {
			return err
		}
		return kerr.ErrorForCode(got.Topics[0].ErrorCode)
	}); err != nil {
		return nil, err
	}
	return s.topics.fresh(ctx, name)
}

// ensureTopic returns the current traits of a topic, and creates it if necessary.
func (s *mirrorSink) ensureTopic(ctx context.Context, name string) (*traits, error) {
	of, err := s.describe(ctx, name)
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return of, err
	}
	configs := map[string]*string{"cleanup.policy": new("compact")}
	if size := s.options.Number("max_message_bytes"); size > 0 {
		configs["max.message.bytes"] = new(strconv.FormatInt(size, 10))
	}
	if err := s.client.ask(ctx, func(ctx context.Context) error {
		_, err := s.client.admin.CreateTopic(ctx, int32(cmp.Or(s.options.Number("partitions"), -1)), int16(cmp.Or(s.options.Number("replication_factor"), -1)), configs, name)
		return err
	}); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, answerFor)
	defer cancel()
	for retry := creationRetry.Start(); ; {
		if of, err = s.describe(ctx, name); !errors.Is(err, kerr.UnknownTopicOrPartition) || !retry.Wait(ctx) {
			return of, err
		}
	}
}

// checkEmpty returns an error if a topic has records. It retries, because the partitions of a new topic may lack leaders.
func (s *mirrorSink) checkEmpty(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, answerFor)
	defer cancel()
	for retry := creationRetry.Start(); ; {
		switch found, err := s.hasRecords(ctx, name); {
		case found:
			return mirrortarget.UnknownRows("topic " + name)
		case err == nil:
			return nil
		case !retry.Wait(ctx):
			return fmt.Errorf("list the offsets of topic %s: %w", name, err)
		}
	}
}

func (s *mirrorSink) hasRecords(ctx context.Context, name string) (bool, error) {
	starts, startErr := s.client.admin.ListStartOffsets(ctx, name)
	ends, endErr := s.client.admin.ListEndOffsets(ctx, name)
	if err := cmp.Or(startErr, endErr, starts.Error(), ends.Error()); err != nil {
		return false, err
	}
	for partition, end := range ends[name] {
		if end.Offset > starts[name][partition].Offset {
			return true, nil
		}
	}
	return false, nil
}

// Publish creates a deleted topic again, because it would block the transaction of all tables. The new ID stops its table.
func (s *mirrorSink) Publish(ctx context.Context, t connector.Transaction) error {
	err := s.Sink.Publish(ctx, t)
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return s.explainLoss(ctx, err)
	}
	checked := map[string]bool{}
	for _, chunk := range t.Chunks {
		if p, err := openPart(chunk); err == nil && !checked[p.topic] {
			checked[p.topic] = true
			of, err := s.ensureTopic(ctx, p.topic)
			if err != nil {
				return fmt.Errorf("create topic %s: %w", p.topic, err)
			}
			stored, _ := s.written.Load(p.topic)
			if to, ok := stored.(*mirrorTopic); ok && to.id != topicID(of) {
				s.Stop(to.table, to.id, mirrortarget.TopicDeleted(to.name))
			}
		}
	}
	return s.explainLoss(ctx, s.Sink.Publish(ctx, t))
}

// CheckMarks implements connector.RollbackDetector.
func (s *mirrorSink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	return s.explainLoss(ctx, s.Sink.CheckMarks(ctx, marks))
}

func (s *mirrorSink) explainLoss(ctx context.Context, err error) error {
	var offsets kadm.OffsetResponses
	return s.ExplainLoss(err, func(w connector.WriterID, table, _ string) (state mirrortarget.TopicState, err error) {
		if state.Name = s.topicName(table); offsets == nil {
			if offsets, err = s.client.admin.FetchOffsets(ctx, s.publisher.name(w)); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
				return state, err
			}
		}
		for _, o := range offsets[state.Name] {
			state.Last = max(state.Last, uint64(max(o.At, 0)))
		}
		if state.HasRecords, err = s.hasRecords(ctx, state.Name); errors.Is(err, kerr.UnknownTopicOrPartition) {
			return state, nil
		}
		return state, err
	})
}

func (s *mirrorSink) topicName(table string) string {
	return mirrortarget.Name(s.options.Text(mirror.SchemaField.Name)+".", table, maxTopicName)
}

func topicID(of *traits) string { return hex.EncodeToString(of.id[:8]) }

// checkTopic returns the error that stops a table if its topic no longer has an ID, or if its keys have moved to other partitions.
func (s *mirrorSink) checkTopic(to *mirrorTopic, id string) error {
	if id != topicID(to.traits) {
		return mirrortarget.TopicDeleted(to.name)
	}
	if now := len(to.traits.leaders); s.PinPartitions(to.table, now) != now {
		return &mirrortarget.TableError{Err: fmt.Errorf("the partition count of topic %s has changed from %d to %d, so updates and tombstones would not replace "+
			"the earlier records of their keys; delete the topic, and resync the table", to.name, s.PinPartitions(to.table, now), now)}
	}
	return nil
}

// mirrorWriter implements mirrortarget.Topics.
type mirrorWriter struct {
	*writer
	mirror *mirrorSink
	tables map[string]*mirrorTopic
}

// bind opens the topic of a table. id is the expected ID, or empty for any.
func (w *mirrorWriter) bind(ctx context.Context, table, id string) (*mirrorTopic, error) {
	name := w.mirror.topicName(table)
	of, err := w.mirror.ensureTopic(ctx, name)
	if err != nil {
		if err = fmt.Errorf("open topic %s: %w", name, err); slices.ContainsFunc(topicErrors, func(e error) bool { return errors.Is(err, e) }) {
			err = &mirrortarget.TableError{Err: err}
		}
		return nil, err
	}
	to := &mirrorTopic{table: table, id: cmp.Or(id, topicID(of)), name: name, traits: of}
	w.tables[table] = to
	w.mirror.written.Store(name, to)
	return to, nil
}

func (w *mirrorWriter) Create(ctx context.Context, table string, requireEmpty bool) (string, error) {
	to, err := w.bind(ctx, table, "")
	if err == nil && requireEmpty {
		err = w.mirror.checkEmpty(ctx, to.name)
	}
	if err != nil {
		return "", err
	}
	return to.id, nil
}

func (w *mirrorWriter) Append(ctx context.Context, table, id string, records *batch.Batch) (err error) {
	to := w.tables[table]
	if to == nil {
		if to, err = w.bind(ctx, table, id); err != nil {
			return err
		}
	}
	if f, _ := w.sink.topics.last(to.name); f.traits != nil { // Publish refreshes them
		to.traits = f.traits
	}
	if err := w.mirror.checkTopic(to, id); err != nil {
		return err
	}
	w.encoding.own, w.encoding.cfg.Topic = to.traits, to.name
	return w.encoding.rows(records, func(r *kgo.Record, of *traits) error {
		r.Topic = to.name
		return w.add(r, of)
	})
}

func (w *mirrorWriter) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	t, err := w.writer.Prepare(ctx, checkpoint)
	w.lane = nil
	clear(w.lanes) // so that idle tables are not visited
	return t, err
}
