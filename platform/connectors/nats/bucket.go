package nats

import (
	"context"
	"errors"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// BucketConnector describes the connector for key-value buckets.
var BucketConnector = connector.Connector{
	Name: "nats-kv",
	Doc:  "Reads, looks up and writes a NATS key-value bucket as an upsert table.",
	Example: `
CREATE TABLE devices (id STRING, site STRING, PRIMARY KEY (id) NOT ENFORCED) WITH (
  'connector' = 'nats-kv', 'url' = 'nats://localhost:4222', 'bucket' = 'devices'
);
CREATE TABLE sites (site STRING, devices BIGINT, PRIMARY KEY (site) NOT ENFORCED) WITH (
  'connector' = 'nats-kv', 'url' = 'nats://localhost:4222', 'bucket' = 'sites'
);
INSERT INTO sites SELECT site, COUNT(*) FROM devices GROUP BY site;`,
	Source: &connector.SourceKind{Spec: bucketSourceSpec, About: aboutBucketSource, Open: openBucketSource, Poller: pollerKind("bucket"),
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayScan}},
	Sink:   &connector.SinkKind{Spec: bucketSinkSpec, About: aboutBucketSink, Open: openBucketSink, Capabilities: connector.SinkCapabilities{Upserts: true}},
	Lookup: &connector.LookupKind{Spec: bucketSourceSpec, ByKey: true, Open: openLookup},
}

var bucketFields = slices.Concat(serverFields, []connector.Field{
	{Name: "bucket", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true, Doc: "The name of an existing bucket."},
	{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The key columns, separated by semicolons. An entry's key consists of their values, joined with dots. In SQL, declare a PRIMARY KEY instead."},
	{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Default: "json", Doc: "The format of the values.",
		Choices: append([]connector.Choice{{Name: "json", Doc: "a JSON object"}, {Name: "raw", Doc: "the bytes of the column named value"}}, formatoptions.BareFormats...)},
	formatoptions.SchemaField, formatoptions.MessageField,
})

var bucketSourceSpec = connector.Spec{
	Kind: "nats-kv source",
	Doc:  "Reads the current entries and then their changes. A key that is deleted, is purged or expires deletes its row. The key columns are read from the key, not from the value.",
	Fields: slices.Concat(bucketFields, []connector.Field{
		{Name: "bounded", Type: connector.Flag, Role: connector.RoleEnd, Doc: "Stop after reading the current entries."}, metadataField,
	}, slices.DeleteFunc(slices.Clone(formatoptions.ReadFields), func(f connector.Field) bool {
		return !slices.Contains([]string{"time_unit", "json_as_string", "ignore_bad_values"}, f.Name)
	}), connector.LookupFields),
}

var bucketSinkSpec = connector.Spec{
	Kind:   "nats-kv sink",
	Doc:    "Puts and deletes keys when their checkpoint completes, using one task. A row that has an invalid key or exceeds the size limit becomes a dead letter.",
	Fields: slices.Concat(bucketFields, []connector.Field{formatoptions.StrictPresenceField, formatoptions.NonFiniteField}),
}

var validBucket = lazyregexp.New(`^[-\w]+$`)

func bucketStream(name string) string { return "KV_" + name }

// bucketInfo returns the state of a bucket's stream.
func (c *client) bucketInfo(ctx context.Context, name string, options ...jetstream.StreamInfoOpt) (*jetstream.StreamInfo, error) {
	info, err := c.info(ctx, bucketStream(name), options...)
	switch {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return nil, connector.Permanentf(err, "bucket %q not found at %s: run nats kv ls to list the buckets", name, c.url)
	case err != nil:
		return nil, err
	case info.Config.Mirror != nil:
		return nil, connector.Permanentf(nil, "bucket %q is a mirror, which is not supported; set the bucket and domain options to its origin", name)
	}
	return info, requireLimits(info, "a bucket")
}

// bucket is the configuration of a table in a bucket. It implements connector.Source.
type bucket struct {
	server       server
	name, prefix string
	key          []string
	columns, own *schema.Schema // with and without the metadata columns
	metadata     []recordmeta.Column
	format       string
	options      format.Options
	bounded      bool
}

// newBucket uses the key option unless it receives the key of a lookup, whose columns need not include it.
func newBucket(spec connector.Spec, env connector.Env, v connector.Values, columns *schema.Schema, key []string) (b *bucket, err error) {
	b = &bucket{name: v.Text("bucket"), key: key, columns: columns, format: v.Text("format"), options: formatoptions.Of(v), bounded: v.Flag("bounded")}
	if b.prefix = "$KV." + b.name + "."; key == nil {
		b.key = connector.KeyColumns(v.Text("key"), columns)
	}
	switch {
	case !validBucket.MatchString(b.name):
		return nil, spec.Fault("bucket", "invalid bucket name %q: expected letters, digits, '-' and '_'", b.name)
	case len(b.key) == 0 || columns == nil:
		return nil, spec.Fault("key", "a bucket requires columns and a key; declare PRIMARY KEY (…) NOT ENFORCED in SQL, or set key in a pipeline file")
	case formats.HasSchema(b.format) && b.options.Schema == "":
		return nil, spec.Fault("schema", "this option is required for the format %s", b.format)
	}
	if b.own, b.metadata, err = formatoptions.SplitMetadata(spec, v, columns, recordmeta.Column.CheckMessage); err != nil {
		return nil, err
	}
	if _, err := rowkey.NewEncoder(b.own, b.key, rowkey.JSON); err != nil && key == nil {
		return nil, spec.Fault("key", "%v", err)
	}
	b.server, err = serverOf(spec, env, v)
	return b, err
}

func aboutBucketSource(v connector.Values, columns *schema.Schema) (connector.SourceTraits, error) {
	b, err := newBucket(bucketSourceSpec, connector.Env{}, v, columns, nil)
	if err != nil {
		return connector.SourceTraits{}, err
	}
	_, err = b.newDecoder()
	return connector.SourceTraits{Bounded: b.bounded, Mode: connector.Upsert, Key: b.key}, err
}

func openBucketSource(ctx context.Context, env connector.Env, v connector.Values, columns *schema.Schema) (connector.Source, error) {
	b, err := newBucket(bucketSourceSpec, env, v, columns, nil)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	b.options.Warn = connector.WarningListener(ctx)
	return b, nil
}

func aboutBucketSink(v connector.Values, columns *schema.Schema) (connector.SinkTraits, error) {
	b, err := newBucket(bucketSinkSpec, connector.Env{}, v, columns, nil)
	if err == nil {
		_, err = b.newEncoder()
	}
	return connector.SinkTraits{Takes: []connector.Mode{connector.Upsert, connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce}, Single: true}, err
}

func openBucketSink(_ context.Context, env connector.Env, v connector.Values, columns *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
	b, err := newBucket(bucketSinkSpec, env, v, columns, nil)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	var key []int
	for _, name := range b.key {
		key = append(key, columns.Index(name))
	}
	return &sink{server: b.server, bucket: b.name, pattern: b.prefix + ">", newEncoder: b.newEncoder,
		subjectOf: func(of *batch.Batch, row int) (string, error) { return b.subjectOf(of, key, row) }}, nil
}
