// Package kinesis is the connector for Amazon Kinesis Data Streams. It is independent of record
// formats.
package kinesis

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/arn"
	sdk "github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/awsconfig"
)

// Kind is the connector.
var Kind = messaging.Kind{
	Name: "kinesis",
	Doc:  "Reads from and writes to Amazon Kinesis Data Streams.",
	Example: `
CREATE TABLE orders (id BIGINT, country STRING, amount DOUBLE) WITH (
  'connector' = 'kinesis', 'stream' = 'orders', 'region' = 'eu-west-1', 'format' = 'json'
);
CREATE TABLE large (id BIGINT, country STRING) WITH (
  'connector' = 'kinesis', 'stream' = 'large', 'region' = 'eu-west-1', 'route_by' = 'country', 'format' = 'json'
);
INSERT INTO large SELECT id, country FROM orders WHERE amount > 1000;`,
	Normalize: normalize,
	Source: &messaging.SourceSpec{
		Doc: "Reads all shards of a stream in a single task. After a split or merge, a child shard is read only after its parents, so the records of a key " +
			"stay in order. Checkpoints store sequence numbers, so each record is processed exactly once. A row's timestamp is the record's arrival " +
			"time. Records aggregated by the Kinesis Producer Library are de-aggregated. The raw format provides the columns key, value and ts.",
		Fields: append([]connector.Field{
			{Name: "start", Also: []string{"scan.stream.initpos", "source.init.position"}, Type: connector.Text, Role: connector.RoleSelection, Public: true, Default: startLatest, Doc: "Where to start if there is no checkpoint: earliest, latest, or an RFC 3339 timestamp."},
			{Name: "bounded", Type: connector.Flag, Role: connector.RoleEnd, Doc: "Stop when all available records have been read."},
			{Name: "poll_interval", Also: []string{"scan.shard.getrecords.intervalmillis"}, Type: connector.Duration, Role: connector.RoleTuning, Default: "500ms", Doc: "How often to poll a shard that has been read to its end. Kinesis allows five reads per second per shard, shared by all consumers."},
			{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Default: string(connector.FailOnLoss), Doc: "What to do if records may have expired before they were read.",
				Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "continue reading and show a warning in the pipeline status"}}},
		}, access...),
		Open: openSource,
	},
	Sink: &messaging.SinkSpec{
		Doc: "Writes one record per row, in batches, and retries throttled records. Records can be as large as the stream's maximum record size. Without the kinesis:DescribeStreamSummary permission, the sink assumes a limit of 1 MiB.",
		Fields: append([]connector.Field{
			{Name: "route_by", Also: []string{"partition_key"}, Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "The column that provides the partition key, which determines the shard. By default, records are distributed randomly."},
			{Name: "preserve_order", Type: connector.Flag, Role: connector.RoleTuning, Default: "true", Doc: "Whether to preserve the order of records that have the same partition key. If true, the sink sends at most " +
				"one record per key in each request. Set this option to false for higher throughput if there are few keys and record order does not matter."},
		}, access...),
		Open: openSink,
	},
}

// access lists the options for the stream's location and credentials.
var access = []connector.Field{
	{Name: "stream", Also: []string{"stream.name"}, Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The name of the stream."},
	{Name: "arn", Also: []string{"stream.arn"}, Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The ARN of the stream, as an alternative to its name. Required for a stream in another account."},
	{Name: "region", Also: []string{"aws.region"}, Type: connector.Text, Role: connector.RoleAddress, Doc: "The AWS region. Defaults to the region in the ARN, or else to the server's AWS_REGION or AWS profile."},
	{Name: "endpoint", Also: []string{"aws.endpoint"}, Type: connector.Text, Role: connector.RoleAddress, Doc: "The URL of a custom Kinesis endpoint."},
	{Name: "access_key", Also: []string{"aws.credentials.basic.accesskeyid"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The access key ID. Defaults to the credentials in the server's environment or in ~/.aws."},
	{Name: "secret_key", Also: []string{"aws.credentials.basic.secretkey"}, Type: connector.Secret, Role: connector.RoleAccess, Doc: "The secret access key."},
	{Name: "session_token", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The session token of temporary credentials."},
	{Name: "instance_role", Type: connector.Flag, Role: connector.RoleAccess, Doc: "Use the IAM role of the machine or container if no other credentials are configured."},
}

const (
	startEarliest = "earliest"
	startLatest   = "latest"
)

// target identifies a stream in requests.
type target struct {
	StreamName string
	StreamARN  string
}

func (t target) String() string { return t.StreamName + t.StreamARN }

func targetOf(spec connector.Spec, v connector.Values) (target, error) {
	t := target{v.Text("stream"), v.Text("arn")}
	switch {
	case (t.StreamName == "") == (t.StreamARN == ""):
		return t, spec.Fault("stream", "specify either 'stream' or 'arn', but not both")
	case v.Text("access_key") != "" && v.Text("secret_key") == "":
		return t, spec.Fault("secret_key", "this option is required when access_key is set")
	}
	return t, nil
}

func connect(ctx context.Context, env connector.Env, v connector.Values, t target) (*client, error) {
	o := awsconfig.Options{
		Region: v.Text("region"), KeyID: v.Text("access_key"), Secret: v.Text("secret_key"), Session: v.Text("session_token"),
		NoMachineRole: !v.Flag("instance_role"), Dial: env.Dial, Proxy: env.Proxy,
	}
	if env.Guest && o.KeyID == "" {
		return nil, fmt.Errorf("%w: a namespace that is not listed in --share-credentials cannot use the server's credentials: set access_key and secret_key", connector.ErrPermanent)
	}
	if stream, err := arn.Parse(t.StreamARN); err == nil && o.Region == "" {
		o.Region = stream.Region
	}
	cfg, err := awsconfig.Load(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	api := sdk.NewFromConfig(cfg.Config, func(o *sdk.Options) {
		o.EndpointResolverV2 = regionalEndpoints{}
		if endpoint := v.Text("endpoint"); endpoint != "" {
			o.BaseEndpoint = &endpoint
		}
	})
	if endpoint := api.Options().BaseEndpoint; endpoint != nil {
		if u, err := url.Parse(*endpoint); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, fmt.Errorf("%w: invalid endpoint URL %q", connector.ErrPermanent, *endpoint)
		}
	} else if !cfg.RegionKnown {
		return nil, fmt.Errorf("%w: no region is configured: set the region option", connector.ErrPermanent)
	}
	return &client{api: api, target: t}, nil
}

func openSource(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.StartPosition) (messaging.Inbox, error), error) {
	t, err := targetOf(spec, v)
	if err != nil {
		return "", nil, err
	}
	cfg := reading{poll: v.Duration("poll_interval"), bounded: v.Flag("bounded"), skipLoss: v.Text("on_data_lost") == string(connector.SkipLoss), log: env.Log}
	switch start := v.Text("start"); start {
	case startEarliest, "TRIM_HORIZON":
		cfg.start = startEarliest
	case startLatest, "LATEST":
		cfg.start = startLatest
	default:
		if cfg.from, err = time.Parse(time.RFC3339Nano, start); err != nil {
			return "", nil, spec.Fault("start", "invalid start position %q: expected earliest, latest, or a time such as 2026-01-02T15:04:05Z", start)
		}
	}
	if cfg.budget = readahead.New(env.Memory); cfg.poll < leastPoll {
		return "", nil, spec.Fault("poll_interval", "must be at least %s, because Kinesis allows only five reads per second per shard", leastPoll)
	}
	return "stream " + t.String(), func(ctx context.Context, from messaging.StartPosition) (messaging.Inbox, error) {
		c, err := connect(ctx, env, v, t)
		if err != nil {
			return nil, err
		}
		return openInbox(ctx, c, cfg, from.Place)
	}, nil
}

func openSink(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context) (messaging.Outbox, error), error) {
	t, err := targetOf(spec, v)
	if err != nil {
		return "", nil, err
	}
	return "stream " + t.String(), func(ctx context.Context) (messaging.Outbox, error) {
		c, err := connect(ctx, env, v, t)
		if err != nil {
			return nil, err
		}
		if _, err := c.shards(ctx); err != nil { // detects a wrong name before the first row
			return nil, err
		}
		limits, err := c.limits(ctx)
		if err != nil { // an outage must not turn large rows into dead letters
			limits.recordBytes = maxRecordBytes
		}
		return &outbox{client: c, recordBytes: limits.recordBytes, ordered: v.Flag("preserve_order")}, nil
	}, nil
}

// normalize replaces an ARN with the stream's name, and treats its region and account as the address.
func normalize(s connector.Settings, _ *schema.Schema) {
	if _, name, ok := strings.Cut(s.Text("arn"), ":stream/"); ok {
		s["stream"] = connector.Setting{Role: connector.RoleLocation, Value: name}
		s.SetRole(connector.RoleAddress, "arn")
	}
}
