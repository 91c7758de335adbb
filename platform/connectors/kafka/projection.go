package kafka

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

func newProjector(env connector.Env, v connector.Values, cfg *SourceConfig, all *recordLayout, name string, o format.Options) *projection.Layout {
	return &projection.Layout{
		Rows: cfg.Schema, Metadata: cfg.Metadata, Value: all.value, Format: name, Options: o, OriginPrefix: "kafka:",
		NewDecoder: func(name string, columns *schema.Schema, o format.Options) (format.Decoder, error) {
			layout, err := layoutOf(sourceSpec, v, columns)
			if err != nil {
				return nil, err
			}
			newDecoder, err := layout.decoders(env, name, o)
			if err != nil {
				return nil, err
			}
			return newDecoder(), nil
		},
	}
}

// projection implements connector.SourceHooks.Project.
func (c *SourceConfig) projection(columns *schema.Schema) connector.Projection {
	if c.Projector == nil {
		return nil
	}
	return c.Projector.Project(columns)
}
