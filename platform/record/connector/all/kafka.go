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
	Doc:  "Topics of Apache Kafka, and of what speaks its protocol.",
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
	Doc: "Reads a topic by its partitions, also those that are added while it runs, and finds its place again by the pipeline's own checkpoints. Rows have the times of their records. " +
		"The format raw has columns for a record's key, value, ts and headers; the other formats pass over records without a value.",
	Fields: slices.Concat([]connector.Field{brokersField, {Name: "topic", Type: connector.Text, Public: true, Required: true, Doc: "The topic."}}, kafkaFields, []connector.Field{
		{Name: "format", Type: connector.Text, Doc: "How to decode records; json, or raw where the columns are those of a plain byte stream.", Choices: slices.Concat(readFormats, bareFormats, framedFormats, framedChanges)},
		{Name: "start", Also: []string{"scan.startup.mode"}, Type: connector.Text, Public: true, Default: string(kafka.Earliest),
			Doc: "Where to begin without a checkpoint: earliest, latest, group (behind what the group has committed), offsets, or a time (RFC 3339). Partitions that are added later are read from their beginning."},
		{Name: "start_offsets", Also: []string{"scan.startup.specific-offsets"}, Type: connector.Text, Public: true,
			Doc: "With start offsets: of each partition the first record, such as 0:42;1:300. Others begin as with group."},
		{Name: "start_otherwise", Also: []string{"properties.auto.offset.reset"}, Type: connector.Text, Default: string(kafka.Earliest), Doc: "Where to begin if the group or the offsets name no place, or one where nothing is left.",
			Choices: []connector.Choice{{Name: string(kafka.Earliest)}, {Name: string(kafka.Latest)}}},
		{Name: "start_millis", Also: []string{"scan.startup.timestamp-millis"}, Type: connector.Number, Doc: "With Flink's start timestamp: the time, in milliseconds since 1970."},
		{Name: "group", Also: []string{"properties.group.id"}, Type: connector.Text, Public: true,
			Doc: "Where each checkpoint commits how far it has come, for tools to see. Pipelines with one group do not share the work."},
		{Name: "bounded", Type: connector.Flag, Doc: "End behind what was there at the start."},
		{Name: "isolation", Also: []string{"properties.isolation.level"}, Type: connector.Text, Default: readCommitted, Doc: "Which records of transactions are read.", Choices: []connector.Choice{
			{Name: readCommitted, Doc: "those that were committed"}, {Name: "read_uncommitted", Doc: "all, at once"}}},
		{Name: "on_data_lost", Type: connector.Text, Doc: "What to do when records that should follow are gone.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "the job fails"}, {Name: string(connector.SkipLoss), Doc: "it reads on; the pipeline's status warns of it"}}},
		{Name: "discover_every", Also: []string{"scan.topic-partition-discovery.interval"}, Type: connector.Duration, Default: "30s", Doc: "How often to look for new partitions; 0s: never."},
	}, readKeyFields, registryFields, readFields, []connector.Field{readMetadata}),
}

const readCommitted = "read_committed"

var kafkaSink = connector.Spec{
	Kind: "kafka sink",
	Doc: "Writes a topic. With exactly_once each checkpoint's rows of a task are one transaction, which readers with the isolation read_committed see whole, and once; " +
		"it leaves its mark in a consumer group of the same name. That needs the right to write with transactional ids, and to read in groups, that begin with the prefix. " +
		"Records are as old as their writing, but for those of the format raw that have a ts; a null value is a tombstone there.",
	Fields: slices.Concat([]connector.Field{brokersField,
		{Name: "topic", Type: connector.Text, Public: true, Doc: "The topic; it may be left out where each record names one."},
		{Name: "topic_header", Type: connector.Text, Public: true,
			Doc: "With the format raw: the header by which a record names its topic, in place of topic. It is not written. A topic that is not there is made if the brokers do that (auto.create.topics.enable); else its records are dead letters."},
	}, kafkaFields, []connector.Field{
		{Name: "format", Type: connector.Text, Doc: "How to write records; json, or raw where the columns are those of a plain byte stream.", Choices: slices.Concat(formatNames, bareFormats, framedFormats)},
		{Name: "key", Type: connector.Text, Public: true, Doc: "The column that is the records' key, or several with ; between them. It chooses their partition as Kafka's own clients do. Rows that change are written as the newest of their key, and as a record without a value once there is none."},
		keyFormat,
		{Name: "compression", Also: []string{"properties.compression.type"}, Type: connector.Text, Default: "none", Doc: "How batches of records are compressed.",
			Choices: []connector.Choice{{Name: "none"}, {Name: "gzip"}, {Name: "snappy"}, {Name: "lz4"}, {Name: "zstd"}}},
		{Name: "delivery", Also: []string{"sink.delivery-guarantee"}, Type: connector.Text, Default: "exactly-once", Doc: "The guarantee in SQL; a pipeline file has a field for it.",
			Choices: []connector.Choice{{Name: "exactly-once"}, {Name: atLeastOnce}}},
		{Name: "transactional_id_prefix", Also: []string{"sink.transactional-id-prefix"}, Type: connector.Text, Public: true, Default: "weir-", Doc: "What the names of transactions and of their groups begin with."},
		{Name: "transaction_timeout", Also: []string{"properties.transaction.timeout.ms"}, Type: connector.Duration, Default: "1m",
			Doc: "When brokers give a transaction up that nobody ends; until then readers of the topic may wait for it."},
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
		return cfg, kafkaSource.Fault("group", "start %s needs to know which", kafka.AtGroup)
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
		return cfg, kafkaSink.Fault("topic", "it is required, unless topic_header says where each record names its own")
	}
	if cfg.TopicHeader != "" && v.Has("format") && v.Text("format") != "raw" {
		return cfg, kafkaSink.Fault("topic_header", "records have headers in the format raw alone")
	}
	cfg.Prefix, cfg.TransactionTimeout = v.Text("transactional_id_prefix"), v.Duration("transaction_timeout")
	if cfg.TransactionTimeout < time.Second {
		return cfg, kafkaSink.Fault("transaction_timeout", "a transaction takes some time: write 1s or more")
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
