package trace

import "context"

type carried struct{}

// With returns a context that propagates a trace.
func With(ctx context.Context, c Context) context.Context {
	if !c.On() {
		return ctx
	}
	return context.WithValue(ctx, carried{}, c)
}

// From returns the trace of a context, or the zero Context.
func From(ctx context.Context) Context {
	c, _ := ctx.Value(carried{}).(Context)
	return c
}
