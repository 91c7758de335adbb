package connector

import "context"

type warningListenerKey struct{}

// WithWarningListener returns a context for opening a source whose decoders report warnings to a listener. The listener must be
// safe for concurrent use.
func WithWarningListener(ctx context.Context, listener func(warning string)) context.Context {
	return context.WithValue(ctx, warningListenerKey{}, listener)
}

// WarningListener returns the listener of a context for format.Options.Warn, or nil.
func WarningListener(ctx context.Context) func(warning string) {
	listener, _ := ctx.Value(warningListenerKey{}).(func(string))
	return listener
}
