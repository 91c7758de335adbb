package messaging

import (
	"context"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// routeBy is the option that names the routing column.
const routeBy = "route_by"

// Connector returns the connector for k, with the format options added to its own.
func (k Kind) Connector() connector.Connector {
	c := connector.Connector{Name: k.Name, Doc: k.Doc, Also: k.Also, Example: k.Example}
	if k.Source != nil {
		c.Source = readMessages(k)
	}
	if k.Sink != nil {
		c.Sink = writeMessages(k)
	}
	return c
}

// projectingSource is a Source that can decode its rejected messages again.
type projectingSource struct {
	*Source
	layout *projection.Layout
}

// Hooks implements connector.HookProvider.
func (s projectingSource) Hooks() connector.SourceHooks {
	hooks := s.Source.Hooks()
	hooks.Project = s.layout.Project
	hooks.Recover = s.layout.Recover
	return hooks
}

// ReadFields are the format options of a source of messages.
var ReadFields = slices.Concat([]connector.Field{
	{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The message format. The default is json, or raw if the declared columns match those of the raw format.", Choices: slices.Concat(formatoptions.ReadFormats, formatoptions.BareFormats)},
	formatoptions.SchemaField, formatoptions.MessageField}, formatoptions.ReadFields)

func readMessages(k Kind) *connector.SourceKind {
	spec := connector.Spec{Kind: k.Name + " source", Doc: k.Source.Doc, Normalize: k.Normalize, Fields: slices.Concat(k.Source.Fields, ReadFields)}
	capabilities := k.Source.Capabilities
	capabilities.Projects = true
	return &connector.SourceKind{
		Capabilities: capabilities,
		Spec:         spec,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			traits := connector.SourceTraits{Bounded: v.Flag("bounded")}
			_, _, err := k.Source.Open(spec, connector.Env{}, v)
			if err == nil && k.Source.Subscription != nil {
				traits.Subscription = k.Source.Subscription(v)
			}
			if err == nil {
				err = formatoptions.CheckRead(spec, v, v.Text("format"), rows)
			}
			if err == nil {
				err = formatoptions.SetReadMode(spec, v, rows, &traits)
			}
			return traits, err
		},
		Open: func(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
			name, connect, err := k.Source.Open(spec, env, v)
			if err != nil {
				return nil, connector.InvalidConfig(err)
			}
			cfg := SourceConfig{Name: name, Schema: rows, Log: env.Log, AdHoc: connector.CallerOf(ctx).AdHoc, Connect: connect}
			options := formatoptions.Of(v)
			options.Warn = connector.WarningListener(ctx)
			if cfg.NewDecoder, err = formatoptions.Decoders(formatoptions.MessageFormat(v, rows), rows, options); err != nil {
				return nil, connector.InvalidConfig(err)
			}
			return projectingSource{NewSource(cfg), &projection.Layout{
				Rows: rows, Value: rows, Format: formatoptions.MessageFormat(v, rows), Options: options, NewDecoder: formats.NewDecoder,
			}}, nil
		},
	}
}

func writeMessages(k Kind) *connector.SinkKind {
	spec := connector.Spec{Kind: k.Name + " sink", Doc: k.Sink.Doc, Normalize: k.Normalize, Fields: slices.Concat(k.Sink.Fields, []connector.Field{
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The message format. The default is json, or raw if the declared columns match those of the raw format.", Choices: slices.Concat(formatoptions.WriteFormats, formatoptions.BareFormats)},
		formatoptions.SchemaField, formatoptions.MessageField, formatoptions.StrictPresenceField}, formatoptions.WriteFields)}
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
				err = formatoptions.CheckWrite(spec, v, v.Text("format"), rows)
			}
			if err == nil {
				_, err = column(v, rows)
			}
			if err == nil {
				traits.Takes, err = formatoptions.WriteModes(spec, v, rows)
			}
			return traits, err
		},
		Open: func(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
			name, connect, err := k.Sink.Open(spec, env, v)
			if err != nil {
				return nil, connector.InvalidConfig(err)
			}
			cfg := SinkConfig{Name: name, Log: env.Log, Connect: connect}
			if cfg.Key, err = column(v, rows); err != nil {
				return nil, connector.InvalidConfig(err)
			}
			if cfg.NewEncoder, err = formatoptions.Factory(func() (format.Encoder, error) {
				return formats.NewEncoder(formatoptions.MessageFormat(v, rows), rows, formatoptions.Of(v))
			}); err != nil {
				return nil, connector.InvalidConfig(err)
			}
			return NewSink(cfg), nil
		},
	}
}
