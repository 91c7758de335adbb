//go:build !light

package all

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/kafka"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/raw"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

var kafkaConnector = connector.Connector{
	Name: kafkaName,
	Doc:  "Topics in Apache Kafka and Kafka-compatible systems.",
	Also: []string{"upsert-kafka"},
	Example: `
CREATE TABLE orders (id BIGINT, country STRING, amount DOUBLE) WITH (
  'connector' = 'kafka', 'brokers' = 'localhost:9092', 'topic' = 'orders', 'format' = 'json'
);
CREATE TABLE large (id BIGINT, country STRING) WITH (
  'connector' = 'kafka', 'brokers' = 'localhost:9092', 'topic' = 'large', 'format' = 'json', 'key' = 'country'
);
INSERT INTO large SELECT id, country FROM orders WHERE amount > 1000;`,
	Source: &connector.SourceKind{
		Spec: kafkaSource,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			traits := connector.SourceTraits{Bounded: v.Flag("bounded")}
			_, err := kafkaSourceConfig(connector.Env{}, v)
			own := rows
			if err == nil {
				own, _, err = metadataOf(kafkaSource, v, rows)
			}
			if err == nil {
				err = checkRegistry(kafkaSource, v)
			}
			if err == nil {
				err = checkRead(kafkaSource, v, v.Text("format"), own)
			}
			if err == nil {
				err = readModeOf(kafkaSource, v, own, &traits)
			}
			return traits, err
		},
		Open:    openKafkaSource,
		Lookout: &connector.LookoutKind{Place: kafkaPlace, Open: openKafkaLookout},
	},
	Sink: &connector.SinkKind{
		Spec:  kafkaSink,
		About: aboutKafkaSink,
		Open:  openKafkaSink,
	},
}

var kafkaSource = connector.Spec{
	Kind: "kafka source",
	Doc: "Reads all partitions of a topic, including those added later, and resumes from the offsets in the pipeline's " +
		"checkpoints. A row's timestamp is the record's timestamp. The raw format provides the columns key, value, ts and " +
		"headers. The other formats skip records without a value.",
	Fields: slices.Concat([]connector.Field{brokersField, {Name: "topic", Type: connector.Text, Public: true, Required: true, Doc: "The name of the topic."}}, kafkaFields, []connector.Field{
		{Name: "format", Type: connector.Text, Doc: "The record format. Defaults to json, or to raw if the columns are those of a plain byte stream.", Choices: slices.Concat(readFormats, bareFormats, framedFormats, framedChanges)},
		{Name: "start", Also: []string{"scan.startup.mode"}, Type: connector.Text, Public: true, Default: string(kafka.Earliest),
			Doc: "Where to start if there is no checkpoint: earliest, latest, group (the consumer group's committed offsets), offsets, or " +
				"an RFC 3339 timestamp. Partitions that are added later are read from the beginning."},
		{Name: "start_offsets", Also: []string{"scan.startup.specific-offsets"}, Type: connector.Text, Public: true,
			Doc: "If start is offsets: the first offset to read in each partition, such as 0:42;1:300. Other partitions start as with group."},
		{Name: "start_otherwise", Also: []string{"properties.auto.offset.reset"}, Type: connector.Text, Default: string(kafka.Earliest), Doc: "Where to start if a partition has no committed or specified offset, or if that offset is out of range.",
			Choices: []connector.Choice{{Name: string(kafka.Earliest)}, {Name: string(kafka.Latest)}}},
		{Name: "start_millis", Also: []string{"scan.startup.timestamp-millis"}, Type: connector.Number, Doc: "If start is timestamp, as in Flink: the start time in milliseconds since the Unix epoch."},
		{Name: "group", Also: []string{"properties.group.id"}, Type: connector.Text, Public: true,
			Doc: "The consumer group to which offsets are committed at each checkpoint, for monitoring. Pipelines with the same group do " +
				"not divide the partitions among themselves."},
		{Name: "bounded", Type: connector.Flag, Doc: "Stop at the end offsets that the partitions had when the source started."},
		{Name: "isolation", Also: []string{"properties.isolation.level"}, Type: connector.Text, Default: readCommitted, Doc: "The isolation level for transactional records.", Choices: []connector.Choice{
			{Name: readCommitted, Doc: "read only committed records"}, {Name: "read_uncommitted", Doc: "read all records immediately"}}},
		{Name: "on_data_lost", Type: connector.Text, Doc: "What to do if records were deleted before they were read.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "continue reading and show a warning in the pipeline status"}}},
		{Name: "discover_every", Also: []string{"scan.topic-partition-discovery.interval"}, Type: connector.Duration, Default: "30s", Doc: "How often to check for new partitions. 0s disables partition discovery."},
	}, readKeyFields, registryFields, readFields, []connector.Field{readMetadata}),
}

const readCommitted = "read_committed"

var kafkaSink = connector.Spec{
	Kind: "kafka sink",
	Doc: "Writes to a topic. With exactly_once, each task writes one transaction per checkpoint, which read_committed consumers " +
		"see atomically and exactly once. The transaction also records the checkpoint number in a consumer group named after its " +
		"transactional ID. This requires Write permission on transactional IDs and Read permission on groups that start with " +
		"transactional_id_prefix. A record's timestamp is the time of writing, unless the raw format provides a ts column. In " +
		"the raw format, a null value is a tombstone.",
	Fields: slices.Concat([]connector.Field{brokersField,
		{Name: "topic", Type: connector.Text, Public: true, Doc: "The name of the topic. Optional if topic_header is set."},
		{Name: "topic_header", Type: connector.Text, Public: true,
			Doc: "For the raw format: the header that selects each record's topic, overriding the topic option. The header itself is not " +
				"written. A missing topic is created if the brokers allow it (auto.create.topics.enable); otherwise its records become dead letters."},
	}, kafkaFields, []connector.Field{
		{Name: "format", Type: connector.Text, Doc: "The record format. Defaults to json, or to raw if the columns are those of a plain byte stream.", Choices: slices.Concat(formatNames, bareFormats, framedFormats)},
		{Name: "key", Type: connector.Text, Public: true, Doc: "The key column, or several separated by semicolons. The key determines the partition in the same way as in Kafka's Java " +
			"client. An updating stream is written as upserts, with a tombstone for each delete."},
		keyFormat,
		{Name: "compression", Also: []string{"properties.compression.type"}, Type: connector.Text, Default: "none", Doc: "The compression codec for record batches.",
			Choices: []connector.Choice{{Name: "none"}, {Name: "gzip"}, {Name: "snappy"}, {Name: "lz4"}, {Name: "zstd"}}},
		{Name: "delivery", Also: []string{"sink.delivery-guarantee"}, Type: connector.Text, Default: "exactly-once", Doc: "The delivery guarantee, for use in SQL. A pipeline file has its own field for it.",
			Choices: []connector.Choice{{Name: "exactly-once"}, {Name: atLeastOnce}}},
		{Name: "transactional_id_prefix", Also: []string{"sink.transactional-id-prefix"}, Type: connector.Text, Public: true, Default: "weir-", Doc: "The prefix of transactional IDs and of their consumer groups."},
		{Name: "transaction_timeout", Also: []string{"properties.transaction.timeout.ms"}, Type: connector.Duration, Default: "1m",
			Doc: "The time after which the brokers abort an unfinished transaction. Until then, it can block read_committed consumers of the topic."},
		subjectField,
	}, registryFields, writeFields),
}

const atLeastOnce = "at-least-once"

func kafkaSourceConfig(env connector.Env, v connector.Values) (cfg kafka.SourceConfig, err error) {
	if cfg.Cluster, err = kafkaCluster(kafkaSource, env, v); err != nil {
		return cfg, err
	}
	cfg.Topic, cfg.Group, cfg.Bounded = v.Text("topic"), v.Text("group"), v.Flag("bounded")
	cfg.Uncommitted = v.Text("isolation") != readCommitted
	cfg.OnDataLost, cfg.DiscoverEvery = connector.LostPolicy(v.Text("on_data_lost")), v.Duration("discover_every")
	if cfg.Start, err = kafka.ParseStart(v.Text("start"), v.Number("start_millis"), v.Text("start_offsets")); err != nil {
		return cfg, kafkaSource.Fault("start", "%v", err)
	}
	cfg.Start.Latest = v.Text("start_otherwise") == string(kafka.Latest)
	if cfg.Start.Kind == kafka.AtGroup && cfg.Group == "" {
		return cfg, kafkaSource.Fault("group", "this option is required if start is %s", kafka.AtGroup)
	}
	return cfg, nil
}

func openKafkaSource(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := kafkaSourceConfig(env, v)
	if err != nil {
		return nil, mistake{err}
	}
	cfg.Schema = rows
	cfg.Hear = func(reason string) { connector.Tell(ctx, reason) }
	if rows, cfg.Metadata, err = metadataOf(kafkaSource, v, rows); err != nil {
		return nil, mistake{err}
	}
	name := messageFormat(v, rows)
	cfg.Tombstones = name == "raw"
	for i := range rows.Fields {
		if cfg.Tombstones && raw.PartOf(rows, i) == schema.Raw().Index("value") {
			cfg.Tombstones = rows.Fields[i].Type.Nullable
		}
	}
	options := keyed(v, rows)
	cfg.Tombstones = cfg.Tombstones || len(options.Key) > 0
	if formats.IsFramed(name) {
		if options.Schemas, err = registryOf(kafkaSource, env, v); err != nil {
			return nil, mistake{err}
		}
	}
	if cfg.NewDecoder, err = decoders(name, rows, options); err != nil {
		return nil, mistake{err}
	}
	s, err := kafka.NewSource(cfg)
	if err != nil {
		return nil, mistake{err}
	}
	return s, nil
}

func aboutKafkaSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits := connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}
	if v.Text("delivery") == atLeastOnce {
		traits.Guarantees = traits.Guarantees[1:]
	}
	if key := connector.KeyColumns(v.Text("key"), rows); len(key) > 0 {
		if v.Text("format") != "raw" {
			traits.Takes = append(traits.Takes, connector.Upsert)
		}
		if rows != nil {
			if _, err := rowkey.NewEncoder(rows, key, rowkey.Form(v.Text("key_format"))); err != nil {
				return traits, kafkaSink.Fault("key", "%v", err)
			}
		}
	}
	_, err := kafkaSinkConfig(connector.Env{}, v)
	if err == nil {
		err = checkRegistry(kafkaSink, v)
	}
	if err == nil {
		err = checkWritten(kafkaSink, v, v.Text("format"), rows)
	}
	return traits, err
}

func kafkaSinkConfig(env connector.Env, v connector.Values) (cfg kafka.SinkConfig, err error) {
	if cfg.Cluster, err = kafkaCluster(kafkaSink, env, v); err != nil {
		return cfg, err
	}
	cfg.Topic, cfg.TopicHeader, cfg.Compression = v.Text("topic"), v.Text("topic_header"), v.Text("compression")
	if cfg.Topic == "" && cfg.TopicHeader == "" {
		return cfg, kafkaSink.Fault("topic", "this option is required unless topic_header is set")
	}
	if cfg.TopicHeader != "" && v.Has("format") && v.Text("format") != "raw" {
		return cfg, kafkaSink.Fault("topic_header", "this option requires the raw format, the only one with headers")
	}
	cfg.Prefix, cfg.TransactionTimeout = v.Text("transactional_id_prefix"), v.Duration("transaction_timeout")
	if cfg.TransactionTimeout < time.Second {
		return cfg, kafkaSink.Fault("transaction_timeout", "the timeout must be at least 1s")
	}
	return cfg, nil
}

func openKafkaSink(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	cfg, err := kafkaSinkConfig(env, v)
	if err != nil {
		return nil, mistake{err}
	}
	cfg.Hear = func(reason string) { connector.Tell(ctx, reason) }
	cfg.Schema, cfg.Guarantee, cfg.Mode = rows, plan.Guarantee, plan.Mode
	if key := connector.KeyColumns(v.Text("key"), rows); len(key) > 0 {
		if cfg.NewKey, err = maker(func() (*rowkey.Encoder, error) {
			return rowkey.NewEncoder(rows, key, rowkey.Form(v.Text("key_format")))
		}); err != nil {
			return nil, mistake{err}
		}
	}
	if name := messageFormat(v, rows); name != "raw" {
		options := formatOptions(v)
		if formats.IsFramed(name) {
			if err := register(ctx, kafkaSink, env, v, name, rows, &options); err != nil {
				return nil, err
			}
		}
		if cfg.NewEncoder, err = maker(func() (format.Encoder, error) { return formats.NewEncoder(name, rows, options) }); err != nil {
			return nil, mistake{err}
		}
	}
	s, err := kafka.NewSink(cfg)
	if err != nil {
		return nil, mistake{err}
	}
	return s, nil
}
