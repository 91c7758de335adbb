package messaging

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
)

// Kind describes a messaging connector, excluding the format options.
type Kind struct {
	Name, Doc, Example string
	Also               []string
	Source             *SourceSpec // nil: it cannot be read
	Sink               *SinkSpec   // nil: it cannot be written
}

// SourceSpec describes the source of a Kind.
type SourceSpec struct {
	Doc    string
	Fields []connector.Field
	// Open checks the options and gives what the source is called and how an inbox is opened. The
	// planner calls it too, with an Env that is empty, and opens none.
	Open func(connector.Spec, connector.Env, connector.Values) (name string, connect func(ctx context.Context, from StartPosition) (Inbox, error), err error)
}

// SinkSpec describes the sink of a Kind.
type SinkSpec struct {
	Doc    string
	Fields []connector.Field
	Open   func(connector.Spec, connector.Env, connector.Values) (name string, connect func(ctx context.Context) (Outbox, error), err error)
}
