package all

import (
	"context"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/http"
	"github.com/weirstream/weir/platform/record/connector/messaging"
	"github.com/weirstream/weir/platform/record/connector/mqtt"
	"github.com/weirstream/weir/platform/record/connector/nats"
	"github.com/weirstream/weir/platform/record/connector/rabbitmq"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// routeBy is the column that says where a message goes.
const routeBy = "route_by"

// messages makes a connector of a kind of messages: its options and those of their formats.
func messages(k messaging.Kind) connector.Connector {
	c := connector.Connector{Name: k.Name, Doc: k.Doc, Also: k.Also, Example: k.Example}
	if k.Source != nil {
		c.Source = readMessages(k)
	}
	if k.Sink != nil {
		c.Sink = writeMessages(k)
	}
	return c
}

var (
	natsConnector     = messages(nats.Kind)
	rabbitmqConnector = messages(rabbitmq.Kind)
	mqttConnector     = messages(mqtt.Kind)
)

// httpConnector is the posting sink with a source of messages.
var httpConnector = func() connector.Connector {
	c := http.Connector
	c.Source = readMessages(messaging.Kind{Name: c.Name, Source: &http.Reading})
	return c
}()

func readMessages(k messaging.Kind) *connector.SourceKind {
	spec := connector.Spec{Kind: k.Name + " source", Doc: k.Source.Doc, Fields: slices.Concat(k.Source.Fields, []connector.Field{
		{Name: "format", Type: connector.Text, Doc: "The message format. The default is json, or raw if the columns are those of a raw byte stream.", Choices: slices.Concat(readFormats, bareFormats)},
		schemaField, messageField}, readFields)}
	return &connector.SourceKind{
		Spec: spec,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			traits := connector.SourceTraits{Bounded: v.Flag("bounded")}
			_, _, err := k.Source.Open(spec, connector.Env{}, v)
			if err == nil {
				err = checkRead(spec, v, v.Text("format"), rows)
			}
			if err == nil {
				err = readModeOf(spec, v, rows, &traits)
			}
			return traits, err
		},
		Open: func(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
			name, connect, err := k.Source.Open(spec, env, v)
			if err != nil {
				return nil, mistake{err}
			}
			cfg := messaging.SourceConfig{Name: name, Schema: rows, Log: env.Log, Connect: connect}
			if cfg.NewDecoder, err = decoders(messageFormat(v, rows), rows, formatOptions(v)); err != nil {
				return nil, mistake{err}
			}
			return messaging.NewSource(cfg), nil
		},
	}
}

func writeMessages(k messaging.Kind) *connector.SinkKind {
	spec := connector.Spec{Kind: k.Name + " sink", Doc: k.Sink.Doc, Fields: slices.Concat(k.Sink.Fields, []connector.Field{
		{Name: "format", Type: connector.Text, Doc: "The message format. The default is json, or raw if the columns are those of a raw byte stream.", Choices: slices.Concat(writeFormats, bareFormats)},
		schemaField, messageField}, writeFields)}
	column := func(v connector.Values, rows *schema.Schema) (int, error) {
		name := v.Text(routeBy)
		if name == "" || rows == nil {
			return -1, nil
		}
		at := rows.Index(name)
		if at < 0 || rows.Fields[at].Type.Kind.Nested() {
			return at, spec.Fault(routeBy, "column %q does not exist or does not have a scalar type", name)
		}
		return at, nil
	}
	return &connector.SinkKind{
		Spec: spec,
		About: func(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
			traits := connector.SinkTraits{Guarantees: []connector.Guarantee{connector.AtLeastOnce}}
			_, _, err := k.Sink.Open(spec, connector.Env{}, v)
			if err == nil {
				err = checkWritten(spec, v, v.Text("format"), rows)
			}
			if err == nil {
				_, err = column(v, rows)
			}
			if err == nil {
				traits.Takes, err = writtenModes(spec, v, rows)
			}
			return traits, err
		},
		Open: func(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
			name, connect, err := k.Sink.Open(spec, env, v)
			if err != nil {
				return nil, mistake{err}
			}
			cfg := messaging.SinkConfig{Name: name, Log: env.Log, Connect: connect}
			if cfg.Key, err = column(v, rows); err != nil {
				return nil, mistake{err}
			}
			if cfg.NewEncoder, err = maker(func() (format.Encoder, error) {
				return formats.NewEncoder(messageFormat(v, rows), rows, formatOptions(v))
			}); err != nil {
				return nil, mistake{err}
			}
			return messaging.NewSink(cfg), nil
		},
	}
}

// messageFormat gives the format that was asked for, or that the columns say.
func messageFormat(v connector.Values, rows *schema.Schema) string {
	if name := v.Text("format"); name != "" {
		return name
	}
	if rows.Equal(schema.Raw()) {
		return "raw"
	}
	return "json"
}
