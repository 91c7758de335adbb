package messaging

import (
	"context"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Kind describes a messaging connector, excluding the format options.
type Kind struct {
	Name, Doc, Example string
	Also               []string
	Source             *SourceSpec // nil if reading is not supported
	Sink               *SinkSpec   // nil if writing is not supported
	// Normalize is the connector.Spec.Normalize of both directions.
	Normalize func(connector.Settings, *schema.Schema)
}

// SourceSpec describes the source of a Kind.
type SourceSpec struct {
	Doc    string
	Fields []connector.Field
	// Open validates the options, and returns the source's name and a function that opens an inbox. The planner also
	// calls it, with an empty Env, and opens no inbox.
	Open func(connector.Spec, connector.Env, connector.Values) (name string, connect func(ctx context.Context, from StartPosition) (Inbox, error), err error)
	// Subscription returns the subscription that valid options name, if any. It can be nil.
	Subscription func(connector.Values) connector.Subscription
	Capabilities connector.SourceCapabilities
}

// SinkSpec describes the sink of a Kind.
type SinkSpec struct {
	Doc    string
	Fields []connector.Field
	Open   func(connector.Spec, connector.Env, connector.Values) (name string, connect func(ctx context.Context) (Outbox, error), err error)
}
