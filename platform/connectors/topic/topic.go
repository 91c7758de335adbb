// Package topic declares the connector for Weir's own topics. Package jetstream implements its source and sink.
package topic

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/record/recordmeta"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// Name is the name of the connector in job graphs.
const Name = "topic"

// Cluster is the value of connector.Env.Ours.
type Cluster struct {
	NATS *nats.Conn
	// Find looks up a topic in the catalog, if the caller may use it.
	Find func(ctx context.Context, name string) (jetstream.Topic, error)
	// Ensure is like Find, but creates a missing topic. It returns connector.ErrPermanent if the namespace does not allow that.
	Ensure func(ctx context.Context, name string, partitions int) (jetstream.Topic, error)
}

// Connector reads and writes topics.
var Connector = connector.Connector{
	Name: Name,
	Doc:  "Reads and writes topics in this cluster.",
	Source: &connector.SourceKind{
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayLog, PartitionedLog: true, CheckReplay: connector.RejectStarts("latest", "end"), DetectsLoss: true, Projects: true},
		Spec:         sourceSpec,
		About:        aboutSource,
		Open:         openSource,
	},
	Sink: &connector.SinkKind{
		Spec:  sinkSpec,
		About: aboutSink,
		Open:  openSink,
	},
}

func aboutSource(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	traits := connector.SourceTraits{Bounded: v.Flag("bounded")}
	own, _, err := formatoptions.SplitMetadata(sourceSpec, v, rows, recordmeta.Column.Check)
	if err != nil {
		return traits, err
	}
	if err := formatoptions.CheckRead(sourceSpec, v, v.Text("format"), own); err != nil {
		return traits, err
	}
	err = formatoptions.SetReadMode(sourceSpec, v, own, &traits)
	return traits, err
}

func aboutSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	own, _, err := formatoptions.SplitMetadata(sinkSpec, v, rows, recordmeta.Column.Check)
	if err != nil {
		return connector.SinkTraits{}, err
	}
	if err := formatoptions.CheckWrite(sinkSpec, v, v.Text("format"), own); err != nil {
		return connector.SinkTraits{}, err
	}
	takes, err := formatoptions.WriteModes(sinkSpec, v, own)
	return connector.SinkTraits{Takes: takes, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}, err
}

var sourceSpec = connector.Spec{
	Kind:      "topic source",
	Normalize: normalizeSource,
	Doc:       "Reads a topic. If the records are stored as typed columns, the columns are matched by name. Other records are decoded with the configured format.",
	Fields: append([]connector.Field{
		{Name: "topic", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The name of a topic in the pipeline's namespace.", Required: true},
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The record format. The default is json, or raw if the declared columns match those of the raw format.", Choices: slices.Concat(formatoptions.ReadFormats, formatoptions.BareFormats)},
		formatoptions.SchemaField, formatoptions.MessageField,
		{Name: "start", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "Where to start reading if there is no checkpoint: earliest, latest, a sequence number, or a time (RFC 3339).", Default: "earliest"},
		{Name: "bounded", Type: connector.Flag, Role: connector.RoleEnd, Doc: "Stops after reading the records that existed at startup."},
		{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Doc: "What to do if unread records have been deleted.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "the job fails"}, {Name: string(connector.SkipLoss), Doc: "reading continues, and the pipeline status shows a warning"}}},
	}, slices.Concat([]connector.Field{formatoptions.UpsertKey, formatoptions.UnorderedKeys,
		formatoptions.KeyFormat, formatoptions.EmptyAsRow, formatoptions.ExactNumbersField, formatoptions.ExactDecimalsField, formatoptions.ExactTimeKeys}, formatoptions.ReadFields, []connector.Field{formatoptions.ReadMetadata})...),
}

var sinkSpec = connector.Spec{
	Kind: "topic sink",
	Doc:  "Writes to a topic, using the topic's layout. With exactly_once, the job fails with data_lost if NATS loses published records that the sink no longer retains.",
	Fields: append([]connector.Field{
		{Name: "topic", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The name of a topic in the pipeline's namespace.", Required: true},
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The record format. The default is json for a topic with the records layout, and columns otherwise.", Choices: slices.Concat([]connector.Choice{{Name: formatoptions.Columns, Doc: "typed frames"}}, formatoptions.WriteFormats, formatoptions.BareFormats)},
		formatoptions.SchemaField, formatoptions.MessageField, formatoptions.StrictPresenceField,
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The key columns, separated by semicolons. Without a key, records are distributed " +
			"round-robin. An updating stream is written as upserts, and each delete is written as a record without a value."},
		formatoptions.KeyFormat,
		{Name: "codec", Type: connector.Text, Role: connector.RoleTuning, Doc: "The compression codec for frames.", Default: frame.CodecNone.String(),
			Choices: []connector.Choice{{Name: frame.CodecNone.String(), Doc: "no compression"}, {Name: frame.CodecS2.String(), Doc: "fast compression"}, {Name: frame.CodecZstd.String(), Doc: "smaller but slower"}}},
	}, append(slices.Clone(formatoptions.WriteFields), formatoptions.WriteMetadata)...),
}

func openSource(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cluster := env.Ours.(Cluster)
	topic, err := cluster.Find(ctx, v.Text("topic"))
	if err != nil {
		return nil, err
	}
	own, metadata, err := formatoptions.SplitMetadata(sourceSpec, v, rows, recordmeta.Column.Check)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg := jetstream.SourceConfig{Metadata: metadata, Topic: topic, Schema: rows, OnDataLost: connector.LostPolicy(v.Text("on_data_lost")), Log: env.Log}
	if v.Flag("bounded") {
		cfg.Bound = connector.UntilEnd
	}
	if cfg.Start, err = parseStart(v.Text("start")); err != nil {
		return nil, connector.InvalidConfig(err)
	}
	name := v.Text("format")
	plain := rows.Equal(schema.Raw())
	if name == "" && !plain {
		name = "json"
	}
	if name != "" && !(plain && name == "raw") {
		options := formatoptions.WithKey(v, own)
		options.Warn = connector.WarningListener(ctx)
		layout := layoutOf(v, rows, own, metadata)
		cfg.Projector, cfg.NewKeys, cfg.Names = layout, keyReaders(layout), options.NameCheck()
		cfg.Retracts = formats.TellsChanges(name) && len(options.Key) == 0
		if cfg.NewDecoder, err = formatoptions.Decoders(name, own, options); err != nil {
			return nil, connector.InvalidConfig(err)
		}
	}
	src, err := jetstream.NewSource(cluster.NATS, cfg) // it only validates cfg
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return src, nil
}

// parseStart parses a source's start position: earliest, latest, a sequence number, or a time.
func parseStart(text string) (jetstream.Start, error) {
	switch text {
	case "", string(jetstream.Earliest), "start":
		return jetstream.Start{Kind: jetstream.Earliest}, nil
	case string(jetstream.Latest), "end":
		return jetstream.Start{Kind: jetstream.Latest}, nil
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && n > 0 {
		return jetstream.Start{Kind: jetstream.AtSequence, Sequence: n}, nil
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return jetstream.Start{Kind: jetstream.AtTime, Time: at}, nil
	}
	return jetstream.Start{}, fmt.Errorf("invalid start position %q: expected earliest, latest, a sequence number of at least 1, or a time such as 2026-01-02T15:04:05Z", text)
}

func openSink(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	cluster := env.Ours.(Cluster)
	topic, err := cluster.Find(ctx, v.Text("topic"))
	if err != nil {
		return nil, err
	}
	own, metadata, err := formatoptions.SplitMetadata(sinkSpec, v, rows, recordmeta.Column.Check)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg := jetstream.SinkConfig{Metadata: metadata, Topic: topic, Schema: rows, Guarantee: plan.Guarantee, Mode: plan.Mode, Way: plan.Key, Key: v.Text("key")}
	key, form := connector.KeyColumns(cfg.Key, rows), rowkey.Form(v.Text("key_format"))
	if len(key) > 1 || len(key) > 0 && (form == rowkey.JSON || plan.Mode == connector.Upsert) {
		if _, err := rowkey.NewEncoder(rows, key, form); err != nil {
			return nil, connector.InvalidConfig(err)
		}
		cfg.Key, cfg.NewKey = "", func() *rowkey.Encoder {
			e, err := rowkey.NewEncoder(rows, key, form)
			if err != nil {
				panic(err) // the same call succeeded above
			}
			return e
		}
	}
	if cfg.Codec, err = frame.ParseCodec(v.Text("codec")); err != nil {
		return nil, connector.InvalidConfig(err)
	}
	name := v.Text("format")
	plain := rows.Equal(schema.Raw())
	if name == "" && (topic.Normalize().Layout == jetstream.Records || plan.Mode != connector.Append || metadata != nil) && !plain {
		name = "json"
	}
	switch {
	case plain && (name == "raw" || name == ""):
		cfg.Raw = true
	case name != "" && name != formatoptions.Columns:
		if _, err := formats.NewEncoder(name, own, formatoptions.Of(v)); err != nil {
			return nil, connector.InvalidConfig(err)
		}
		cfg.MarkEmpty = name != "raw"
		cfg.NewEncoder = func() format.Encoder {
			e, err := formats.NewEncoder(name, own, formatoptions.Of(v))
			if err != nil {
				panic(err) // the same call succeeded above
			}
			return e
		}
	}
	sink, err := jetstream.NewSink(cluster.NATS, cfg) // it only validates cfg
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return sink, nil
}

func normalizeSource(s connector.Settings, _ *schema.Schema) {
	if start, err := parseStart(s.Text("start")); err == nil && start.Kind == jetstream.Earliest {
		delete(s, "start")
	}
}
