package messaging

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
)

// Kind describes a messaging connector, excluding the format options.
type Kind struct {
	Name, Doc, Example string
	Also               []string
	Source             *Reading // nil: it cannot be read
	Sink               *Writing // nil: it cannot be written
}

// Reading describes the source of a Kind.
type Reading struct {
	Doc    string
	Fields []connector.Field
	// Open checks the options and gives what the source is called and how an inbox is opened. The
	// planner calls it too, with an Env that is empty, and opens none.
	Open func(connector.Spec, connector.Env, connector.Values) (name string, connect func(ctx context.Context, from From) (Inbox, error), err error)
}

// Writing describes the sink of a Kind.
type Writing struct {
	Doc    string
	Fields []connector.Field
	Open   func(connector.Spec, connector.Env, connector.Values) (name string, connect func(ctx context.Context) (Outbox, error), err error)
}
