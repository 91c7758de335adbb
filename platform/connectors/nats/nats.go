// Package nats is the connector for external NATS servers. It supports core subjects, which deliver only to current
// subscribers, JetStream streams and key-value buckets. See ADR 183.
package nats

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// Connector describes the connector for subjects and streams.
var Connector = connector.Connector{
	Name: "nats",
	Doc:  "Reads and writes subjects and JetStream streams on external NATS servers. For Weir's own NATS server, use topics.",
	Example: `
CREATE TABLE orders (id BIGINT, country STRING, amount DOUBLE) WITH (
  'connector' = 'nats', 'url' = 'nats://localhost:4222', 'stream' = 'ORDERS'
);
CREATE TABLE large (id BIGINT, country STRING) WITH (
  'connector' = 'nats', 'url' = 'nats://localhost:4222', 'subject' = 'orders.large', 'route_by' = 'country'
);
INSERT INTO large SELECT id, country FROM orders WHERE amount > 1000;`,
	Source: &connector.SourceKind{
		Spec: sourceSpec, About: aboutSource, Open: openSource, Poller: pollerKind("stream"),
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayLog, CheckReplay: checkReplay, Overlaps: overlaps, Projects: true},
	},
	Sink: &connector.SinkKind{Spec: directSink.Spec, About: aboutSink, Open: openStreamSink},
}

var sourceSpec = connector.Spec{
	Kind: "nats source",
	Normalize: func(s connector.Settings, _ *schema.Schema) {
		if s.Text("bounded") == "true" { // splits that have ended have no positions to redistribute
			s.SetRole(connector.RoleProgress, "splits")
		}
	},
	Doc: "Reads a JetStream stream exactly once, or subscribes to a subject. If no stream is set, messages published while the pipeline is stopped or restarting are lost.",
	Fields: slices.Concat(serverFields, []connector.Field{
		{Name: "stream", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The stream to read."},
		{Name: "subject", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The subject to subscribe to, which may contain the wildcards * and >. If a stream is " +
			"set, the subject filters the stream's messages."},
		{Name: "start", Type: connector.Text, Role: connector.RoleSelection, Public: true, Default: earliest, Doc: "The position in the stream at which to start if there is no checkpoint.", Choices: []connector.Choice{{Name: earliest}, {Name: latest, Doc: "after the last stored message"}}},
		{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Default: string(connector.FailOnLoss), Doc: "The action to take when messages were removed from the stream before they were read.",
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "continue and show a warning in the pipeline status"}}},
		{Name: "splits", Type: connector.Number, Role: connector.RoleTuning, Default: "1", Doc: "The number of splits that read a stream in parallel, up to 64. Each subject belongs to one split."},
		{Name: "sleep", Type: connector.Flag, Role: connector.RoleTuning, Doc: "Scale to zero even if a burst or a purge could then cause data_lost: with a subject filter, a size limit, or a maximum age below 10 minutes."},
		{Name: "bounded", Type: connector.Flag, Role: connector.RoleEnd, Doc: "Stop after the last message that the stream contained when the source started."},
		metadataField,
	}, messaging.ReadFields),
}

var metadataField = connector.Field{Name: formatoptions.MetadataPrefix + connector.AnyName, Type: connector.Text, Role: connector.RoleEncoding,
	Doc: "The metadata to read into the column: subject, subject.N, sequence, timestamp or headers. In SQL, use METADATA FROM."}

var sinkSpec = &messaging.SinkSpec{
	Doc: "Publishes rows to a subject, exactly once if a JetStream stream allows it. Other streams receive each row at least once. Without a stream, only the current " +
		"subscribers receive a row. A row that has an invalid subject or exceeds the size limit becomes a dead letter.",
	Fields: slices.Concat(serverFields, []connector.Field{
		{Name: "subject", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true, Doc: "The subject to publish to."},
		{Name: "route_by", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "A column whose value is appended to the subject after a dot."},
		{Name: "wait_for_ack", Type: connector.Flag, Role: connector.RoleTuning, Doc: "Whether to wait until a stream has stored each message. If true, the job fails if no stream stores the subject. By default, the sink waits for the streams that it can list when it connects."},
		{Name: "mandatory", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true,
			Doc: "Fails the job if no stream or subscriber receives a row. With route_by, the row becomes a dead letter instead."},
		{Name: "delivery", Also: []string{"sink.delivery-guarantee"}, Type: connector.Text, Role: connector.RoleTuning, Doc: "The delivery guarantee. The default is the strongest guarantee that the server allows.",
			Choices: []connector.Choice{{Name: atLeastOnce, Doc: "rows are published immediately"}, {Name: exactlyOnce, Doc: "one task stores the rows in a stream when their checkpoint completes"}}},
	}),
	Open: openSink,
}

const (
	earliest    = "earliest"
	latest      = "latest"
	atLeastOnce = "at-least-once"
	exactlyOnce = "exactly-once"
)
