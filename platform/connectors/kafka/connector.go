package kafka

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/raw"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// Connector reads and writes Kafka topics.
var Connector = connector.Connector{
	Name:        "kafka",
	Doc:         "Reads and writes topics in Apache Kafka and Kafka-compatible systems.",
	Also:        []string{upsertAlias},
	UpsertAlias: upsertAlias,
	Example: `
CREATE TABLE orders (id BIGINT, country STRING, amount DOUBLE) WITH (
  'connector' = 'kafka', 'brokers' = 'localhost:9092', 'topic' = 'orders', 'format' = 'json'
);
CREATE TABLE large (id BIGINT, country STRING) WITH (
  'connector' = 'kafka', 'brokers' = 'localhost:9092', 'topic' = 'large', 'format' = 'json', 'key' = 'country'
);
INSERT INTO large SELECT id, country FROM orders WHERE amount > 1000;`,
	Source: &connector.SourceKind{
		Capabilities: sourceCapabilities,
		Spec:         sourceSpec,
		About:        aboutSource,
		Open:         openSource,
		Describe:     inferColumns,
		Poller:       &connector.PollerKind{Place: pollerPlace, Open: openPoller},
	},
	Sink: &connector.SinkKind{
		Spec:  sinkSpec,
		About: aboutSink,
		Open:  openSink,
	},
}

var sourceSpec = connector.Spec{
	Kind:      "kafka source",
	Normalize: normalizeSource,
	Doc: "Reads all partitions of a topic, including those added later, and resumes from the offsets in the pipeline's " +
		"checkpoints. A row's timestamp is the record's timestamp. The raw format provides the columns key, value, ts and " +
		"headers. The other formats skip records without a value, unless the table has a key.",
	Fields: slices.Concat([]connector.Field{brokersField,
		{Name: "topic", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The name of the topic, or several names separated by semicolons. Required unless topic_pattern is set."},
		{Name: "topic_pattern", Also: []string{"topic-pattern"}, Type: connector.Text, Role: connector.RoleSelection, Public: true,
			Doc: "A regular expression in RE2 syntax. The source reads all topics whose full name matches the expression. Topics that are created later are " +
				"read from the beginning, " +
				"and on_data_lost applies if a topic is deleted or recreated. A pipeline with a topic pattern or a topic list does not sleep."},
	}, clusterFields, []connector.Field{
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The record format. Defaults to json, or to raw if the declared columns match those of the raw format.", Choices: slices.Concat(formatoptions.ReadFormats, formatoptions.BareFormats, framedFormats, framedChanges)},
		{Name: "start", Also: []string{"scan.startup.mode"}, Type: connector.Text, Role: connector.RoleSelection, Public: true, Default: string(Earliest),
			Doc: "Where to start if there is no checkpoint: earliest, latest, group (the consumer group's committed offsets), offsets, or " +
				"an RFC 3339 timestamp. Partitions that are added later are read from the beginning."},
		{Name: "start_offsets", Also: []string{"scan.startup.specific-offsets"}, Type: connector.Text, Role: connector.RoleSelection, Public: true,
			Doc: "The first offset to read in each partition, such as 0:42;1:300. This option applies when start is set to offsets. Partitions that are not listed start at the consumer group's committed offsets."},
		{Name: "auto_offset_reset", Also: []string{"properties.auto.offset.reset"}, Type: connector.Text, Role: connector.RoleSelection, Default: string(Earliest), Doc: "Where to start if a partition has no committed or specified offset, or if that offset is out of range.",
			Choices: []connector.Choice{{Name: string(Earliest)}, {Name: string(Latest)}}},
		{Name: "start_millis", Also: []string{"scan.startup.timestamp-millis"}, Type: connector.Number, Role: connector.RoleSelection, Doc: "The start time in milliseconds since the Unix epoch. As in Flink, this option applies when the start option is set to timestamp."},
		{Name: "group", Also: []string{"properties.group.id"}, Type: connector.Text, Role: connector.RoleSelection, Exclusive: true, Public: true,
			Doc: "The consumer group to which offsets are committed at each checkpoint, for monitoring. Pipelines with the same group do " +
				"not divide the partitions among themselves."},
		{Name: "bounded", Type: connector.Flag, Role: connector.RoleEnd, Doc: "Stop reading at the end offset that each partition had when the source started."},
		{Name: "isolation", Also: []string{"properties.isolation.level"}, Type: connector.Text, Role: connector.RoleSelection, Default: readCommitted, Doc: "The isolation level for transactional records.", Choices: []connector.Choice{
			{Name: readCommitted, Doc: "read only committed records"}, {Name: "read_uncommitted", Doc: "read all records immediately"}}},
		{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Doc: "What to do if records were deleted before they were read.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "continue reading and show a warning in the pipeline status"}}},
		{Name: "discovery_interval", Also: []string{"scan.topic-partition-discovery.interval"}, Type: connector.Duration, Role: connector.RoleTuning, Default: "30s", Doc: "How often to check for new partitions and topics. Set it to 0s to disable discovery."},
		formatoptions.UpsertKey, formatoptions.UnorderedKeys,
		formatoptions.EmptyAsRow, formatoptions.ExactNumbersField, formatoptions.ExactDecimalsField, formatoptions.ExactTimeKeys, wellKnownTypesField, keyColumnsField, keySubjectField,
		{Name: "subject", Also: subjectField.Also, Type: connector.Text, Role: connector.RoleTuning, Public: true, Doc: "The subject in the schema registry. If the table declares no columns, they are inferred from the latest schema of this subject. Defaults to TOPIC-value."},
	}, keyFields, registryFields, formatoptions.ReadFields, []connector.Field{formatoptions.ReadMetadata}),
}

const readCommitted = "read_committed"

var sinkSpec = connector.Spec{
	Kind: "kafka sink",
	Doc: "Writes to a topic. With exactly_once, each task writes one transaction per checkpoint, which read_committed consumers see atomically and " +
		"exactly once. The transaction also records the checkpoint number in a consumer group named after its transactional ID, and the job fails with " +
		"data_lost if that group or a partition is rolled back. The sink therefore " +
		"requires Write permission on the transactional IDs and Read permission on the consumer groups. The names of both start with transactional_id_prefix. A record's timestamp " +
		"is the time at which it is written, unless you use the raw format with a ts column. In the raw format, a null value is a tombstone.",
	Fields: slices.Concat([]connector.Field{brokersField,
		{Name: "topic", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The name of the topic. Optional if topic_header is set."},
		{Name: "topic_header", Type: connector.Text, Role: connector.RoleSelection, Public: true,
			Doc: "For the raw format: the header that selects each record's topic, overriding the topic option. The header itself is not written. A missing " +
				"topic is created if the brokers allow it (auto.create.topics.enable); otherwise, the records for that topic become dead letters."},
	}, clusterFields, []connector.Field{
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The record format. Defaults to json, or to raw if the declared columns match those of the raw format.", Choices: slices.Concat(formatoptions.WriteFormats, formatoptions.BareFormats, framedFormats)},
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The key columns, separated by semicolons. The key determines the partition in the same way " +
			"as in Kafka's Java client. An updating stream is written as upserts, with a tombstone for each delete, unless the format is a changelog format. " +
			"A changelog without a key is written to partition 0, which preserves its order."},
		{Name: "compression", Also: []string{"properties.compression.type"}, Type: connector.Text, Role: connector.RoleTuning, Default: "none", Doc: "The compression codec for record batches.",
			Choices: []connector.Choice{{Name: "none"}, {Name: "gzip"}, {Name: "snappy"}, {Name: "lz4"}, {Name: "zstd"}}},
		{Name: "delivery", Also: []string{"sink.delivery-guarantee"}, Type: connector.Text, Role: connector.RoleTuning, Default: "exactly-once", Doc: "The delivery guarantee of a sink that is defined in SQL. In a pipeline file, use the sink's guarantee field.",
			Choices: []connector.Choice{{Name: "exactly-once"}, {Name: atLeastOnce}}},
		{Name: "transactional_id_prefix", Also: []string{"sink.transactional-id-prefix"}, Type: connector.Text, Role: connector.RoleTuning, Public: true, Default: "weir-", Doc: "The prefix of the sink's transactional IDs and of the consumer groups that are named after them."},
		{Name: "transaction_timeout", Also: []string{"properties.transaction.timeout.ms"}, Type: connector.Duration, Role: connector.RoleTuning, Default: "1m",
			Doc: "The time after which the brokers abort an unfinished transaction. Until then, the transaction can block read_committed consumers of the topic."},
		{Name: formatoptions.UnorderedKeys.Name, Type: connector.Flag, Role: connector.RoleTuning, Doc: "Continues to write an updating stream after partitions have been added " +
			"to the topic. By default, the job then fails, because keys move to other partitions, and consumers could read an older record after a newer one."},
		subjectField, keySubjectField, autoRegisterField, formatoptions.StrictPresenceField,
	}, keyFields, registryFields, formatoptions.WriteFields),
}

const atLeastOnce = "at-least-once"

func sourceConfig(env connector.Env, v connector.Values) (cfg SourceConfig, err error) {
	if cfg.Cluster, err = clusterOf(sourceSpec, env, v); err != nil {
		return cfg, err
	}
	cfg.Topic, cfg.Group, cfg.Bounded = v.Text("topic"), v.Text("group"), v.Flag("bounded")
	cfg.Uncommitted = v.Text("isolation") != readCommitted
	cfg.OnDataLost, cfg.DiscoverEvery = connector.LostPolicy(v.Text("on_data_lost")), v.Duration("discovery_interval")
	if cfg.Start, err = ParseStart(v.Text("start"), v.Number("start_millis"), v.Text("start_offsets")); err != nil {
		return cfg, sourceSpec.Fault("start", "%v", err)
	}
	cfg.Start.Latest = v.Text("auto_offset_reset") == string(Latest)
	if cfg.Start.Kind == AtGroup && cfg.Group == "" {
		return cfg, sourceSpec.Fault("group", "this option is required when 'start' is set to '%s'", AtGroup)
	}
	switch {
	case (cfg.Topic == "") == (v.Text("topic_pattern") == ""):
		return cfg, sourceSpec.Fault("topic", "specify either 'topic' or 'topic_pattern', but not both")
	case !severalTopics(v):
		return cfg, nil
	case cfg.Start.Kind == AtOffsets:
		return cfg, sourceSpec.Fault("start", "start offsets can be specified only for a single topic, not for a topic list or a topic pattern")
	case cfg.Topic != "":
		cfg.Topic = ""
		if cfg.Listed, cfg.Pattern, err = parseTopicList(v.Text("topic")); err != nil {
			return cfg, sourceSpec.Fault("topic", "%v", err)
		}
		return cfg, nil
	}
	if cfg.Pattern, err = compilePattern(v.Text("topic_pattern")); err != nil {
		return cfg, sourceSpec.Fault("topic_pattern", "%v", err)
	}
	return cfg, nil
}

func aboutSource(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	traits := connector.SourceTraits{Bounded: v.Flag("bounded")}
	if _, err := sourceConfig(connector.Env{}, v); err != nil {
		return traits, err
	}
	rows, _, err := formatoptions.SplitMetadata(sourceSpec, v, rows, recordmeta.Column.Check)
	if err != nil {
		return traits, err
	}
	layout, err := layoutOf(sourceSpec, v, rows)
	if layout.split != nil {
		traits.Needs = layout.columns
	}
	if err == nil {
		err = checkRegistry(sourceSpec, v)
	}
	if err == nil {
		err = formatoptions.CheckRead(sourceSpec, v, v.Text("format"), layout.value)
	}
	if err == nil {
		err = formatoptions.SetReadMode(sourceSpec, withTextKey(v), rows, &traits)
	}
	return traits, err
}

func openSource(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := sourceConfig(env, v)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg.Schema = rows
	cfg.Hear = func(reason string) { connector.ReportRetry(ctx, reason) }
	if rows, cfg.Metadata, err = formatoptions.SplitMetadata(sourceSpec, v, rows, recordmeta.Column.Check); err != nil {
		return nil, connector.InvalidConfig(err)
	}
	layout, err := layoutOf(sourceSpec, v, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	name, options := formatoptions.MessageFormat(v, rows), formatoptions.WithKey(withTextKey(v), rows)
	options.Warn = connector.WarningListener(ctx)
	cfg.Tombstones = name == "raw" && layout.value != nil
	for i := 0; cfg.Tombstones && i < layout.value.Len(); i++ {
		if raw.PartOf(layout.value, i) == schema.Raw().Index("value") {
			cfg.Tombstones = layout.value.Fields[i].Type.Nullable
		}
	}
	cfg.Keyed = len(options.Key) > 0
	cfg.Tombstones = cfg.Tombstones || cfg.Keyed
	cfg.Framed = formats.IsFramed(name) || formats.IsFramed(v.Text("key_format"))
	cfg.Retracts = formats.TellsChanges(name) && !cfg.Keyed
	if formats.IsFramed(name) {
		if options.Schemas, err = registryOf(sourceSpec, env, v); err != nil {
			return nil, connector.InvalidConfig(err)
		}
	}
	if cfg.NewDecoder, err = layout.decoders(env, name, options); err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg.Memory = env.Memory
	cfg.Projector = newProjector(env, v, &cfg, &layout, name, options)
	cfg.Project = func(columns *schema.Schema) (format.Decoder, error) {
		return formats.NewDecoder(name, columns, options)
	}
	return openTopics(cfg)
}

// openTopics returns the source of a topic or a topic pattern.
func openTopics(cfg SourceConfig) (s connector.Source, err error) {
	if cfg.Pattern != nil {
		s, err = newPatternSource(cfg)
	} else {
		s, err = NewSource(cfg)
	}
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return s, nil
}

func aboutSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits := connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}
	if v.Text("delivery") == atLeastOnce {
		traits.Guarantees = traits.Guarantees[1:]
	}
	layout, err := layoutOf(sinkSpec, v, rows)
	if err != nil {
		return traits, err
	}
	if layout.split != nil && layout.value == nil {
		return traits, sinkSpec.Fault("value_fields", "%s requires at least one column that is not in the key", exceptKey)
	}
	switch name := v.Text("format"); {
	case formats.TellsChanges(name):
		traits.Takes = append(traits.Takes, connector.Retract)
	case len(layout.columns) > 0 && (name != "raw" || layout.split != nil):
		traits.Takes = append(traits.Takes, connector.Upsert)
	}
	if len(layout.columns) > 0 && rows != nil {
		if _, err := layout.keyEncoder(rows, layout.keyOptions()); err != nil {
			return traits, sinkSpec.Fault("key", "%v", err)
		}
	}
	_, err = sinkConfig(connector.Env{}, v)
	if err == nil {
		err = checkRegistry(sinkSpec, v)
	}
	if err == nil {
		err = formatoptions.CheckWrite(sinkSpec, v, v.Text("format"), layout.value)
	}
	return traits, err
}

func sinkConfig(env connector.Env, v connector.Values) (cfg SinkConfig, err error) {
	if cfg.Cluster, err = clusterOf(sinkSpec, env, v); err != nil {
		return cfg, err
	}
	cfg.Topic, cfg.TopicHeader, cfg.Compression = v.Text("topic"), v.Text("topic_header"), v.Text("compression")
	if cfg.Topic == "" && cfg.TopicHeader == "" {
		return cfg, sinkSpec.Fault("topic", "this option is required unless topic_header is set")
	}
	if strings.Contains(cfg.Topic, topicListSeparator) {
		return cfg, sinkSpec.Fault("topic", "a sink cannot write to a list of topics; specify one topic")
	}
	if cfg.TopicHeader != "" && v.Has("format") && v.Text("format") != "raw" {
		return cfg, sinkSpec.Fault("topic_header", "this option requires the raw format, because no other format supports headers")
	}
	cfg.UnorderedKeys = v.Flag(formatoptions.UnorderedKeys.Name)
	cfg.Prefix, cfg.TransactionTimeout = v.Text("transactional_id_prefix"), v.Duration("transaction_timeout")
	if cfg.TransactionTimeout < time.Second {
		return cfg, sinkSpec.Fault("transaction_timeout", "the timeout must be at least 1s")
	}
	return cfg, nil
}

func openSink(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	cfg, err := sinkConfig(env, v)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg.Hear = func(reason string) { connector.ReportRetry(ctx, reason) }
	cfg.Schema, cfg.Guarantee, cfg.Mode = rows, plan.Guarantee, plan.Mode
	cfg.Changelog = formats.TellsChanges(v.Text("format"))
	layout, err := layoutOf(sinkSpec, v, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	if len(layout.columns) > 0 {
		if cfg.NewKey, err = layout.keyEncoders(ctx, env, rows); err == nil && plan.Mode != connector.Append {
			err = layout.checkKeySchemaIsStable(ctx, env)
		}
		if err != nil {
			return nil, err
		}
	}
	if name := formatoptions.MessageFormat(v, rows); name != "raw" || layout.split != nil {
		cfg.MarkEmpty = name != "raw"
		options := formatoptions.Of(v)
		if formats.IsFramed(name) {
			if err := register(ctx, sinkSpec, env, v, name, layout.value, &options); err != nil {
				return nil, err
			}
		}
		if cfg.NewEncoder, err = formatoptions.Factory(func() (format.Encoder, error) { return layout.valueEncoder(name, options) }); err != nil {
			return nil, connector.InvalidConfig(err)
		}
	}
	s, err := NewSink(cfg)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return s, nil
}
