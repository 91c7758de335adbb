// Package blackhole is a sink that discards all rows, for benchmarking and testing pipelines.
package blackhole

import (
	"context"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name: "blackhole",
	Doc:  "Discards all rows. Use it to benchmark or test the upstream part of a pipeline.",
	Sink: &connector.SinkKind{
		Capabilities: connector.SinkCapabilities{Discards: true},
		Spec:         connector.Spec{Kind: "blackhole sink", Doc: "Accepts all rows and discards them."},
		About: func(connector.Values, *schema.Schema) (connector.SinkTraits, error) {
			return connector.SinkTraits{
				Takes:      []connector.Mode{connector.Retract, connector.Append},
				Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce},
			}, nil
		},
		Open: func(context.Context, connector.Env, connector.Values, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
			return sink{}, nil
		},
	},
}

type sink struct{ connector.DirectSink }

// Open starts a writer.
func (sink) Open(context.Context, connector.WriterID) (connector.Writer, error) {
	return writer{}, nil
}

type writer struct{ connector.DirectWriter }

// Write discards the rows.
func (writer) Write(*batch.Batch) error { return nil }
