package connector

import "context"

// Who identifies the owner of a source or sink: a pipeline by its UID, or else a namespace.
type Who struct {
	PipelineUID, Namespace string
	Follows                bool // the caller needs the trace context of records
	Once                   bool // failures are reported immediately instead of being retried
	// Former is set when a source of an earlier revision or of a savepoint is released. Resources that its
	// options name explicitly may belong to another source by now.
	Former bool
}

type whoKey struct{}

// For returns a context that carries the owner.
func For(ctx context.Context, w Who) context.Context { return context.WithValue(ctx, whoKey{}, w) }

type hearKey struct{}

// Heard returns a context that receives the reports of Tell.
func Heard(ctx context.Context, hear func(reason string)) context.Context {
	return context.WithValue(ctx, hearKey{}, hear)
}

// Tell reports why an attempt failed and will be retried. An empty reason reports success. It is
// safe for concurrent use.
func Tell(ctx context.Context, reason string) {
	if hear, ok := ctx.Value(hearKey{}).(func(string)); ok {
		hear(reason)
	}
}

// WhoOf returns the owner of a context, or the zero value.
func WhoOf(ctx context.Context) Who {
	w, _ := ctx.Value(whoKey{}).(Who)
	return w
}
