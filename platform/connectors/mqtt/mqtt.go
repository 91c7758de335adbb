// Package mqtt is the connector for MQTT 5 brokers, built on the Eclipse Paho client. The source acknowledges a
// message only after a committed checkpoint contains it.
package mqtt

import (
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

// Kind describes the connector.
var Kind = messaging.Kind{
	Name: "mqtt",
	Doc:  "Reads and writes topics on MQTT 5 brokers such as Mosquitto, EMQX and HiveMQ.",
	Example: `
CREATE TABLE readings (device STRING, celsius DOUBLE) WITH (
  'connector' = 'mqtt', 'url' = 'mqtt://localhost:1883', 'topic' = 'sensors/+/temperature'
);
CREATE TABLE alarms (device STRING, celsius DOUBLE) WITH (
  'connector' = 'mqtt', 'url' = 'mqtt://localhost:1883', 'topic' = 'alarms', 'route_by' = 'device'
);
INSERT INTO alarms SELECT device, celsius FROM readings WHERE celsius > 60;`,
	Source: &messaging.SourceSpec{
		Capabilities: connector.SourceCapabilities{Consumes: true},
		Doc: "Subscribes to a topic filter. Messages published with QoS 1 or 2 are delivered at least once: they are acknowledged after the checkpoint that contains them is committed. " +
			"While the pipeline is stopped, the broker queues messages for the time set by session_expiry, up to its own queue limit. With the raw format, the key is the topic name.",
		Fields: slices.Concat(brokerFields, []connector.Field{
			{Name: "topic", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true, Doc: "The topic filter, which may contain the wildcards + and #."},
			{Name: "client_id", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "The client identifier, which names the session on the broker. No other client may use it. By default, it is derived from the pipeline and the source."},
			{Name: "session_expiry", Type: connector.Duration, Role: connector.RoleTuning, Default: "24h", Doc: "The session expiry interval: how long the broker queues messages while the source is disconnected."},
			{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Default: string(connector.FailOnLoss), Doc: "The action to take when the broker has discarded the session and its queued messages.",
				Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "start a new session and show a warning in the pipeline status"}}},
		}),
		Open: openSource, Subscription: subscriptionOf,
	},
	Sink: &messaging.SinkSpec{
		Doc: "Publishes rows with QoS 1 and resends them until the broker acknowledges them (at least once). A row that has an invalid topic name or exceeds the broker's size limit becomes a dead letter.",
		Fields: slices.Concat(brokerFields, []connector.Field{
			{Name: "topic", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true, Doc: "The topic to publish to."},
			{Name: "route_by", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "A column whose value is appended to the topic name after a slash."},
			{Name: "retain", Type: connector.Flag, Role: connector.RoleTuning, Doc: "Publish retained messages: the broker stores the last message of each topic for future subscribers."},
		}),
		Open: openSink,
	},
}

var brokerFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Role: connector.RoleAddress, Required: true, Public: true, Doc: "The broker URL, such as mqtt://broker.example.com:1883, or mqtts://broker.example.com:8883 for TLS."},
	{Name: "username", Type: connector.Text, Role: connector.RoleAccess, Doc: "The user name."},
	{Name: "password", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The password."},
}, tlsoptions.Fields)
