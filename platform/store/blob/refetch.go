package blob

import "context"

type refetchKey struct{}

// Refetch returns a context for reading a range again whose bytes were wrong. A cache then replaces its copy, which may have
// been damaged on its way there.
func Refetch(ctx context.Context) context.Context { return context.WithValue(ctx, refetchKey{}, true) }

// IsRefetch reports whether a context derives from Refetch.
func IsRefetch(ctx context.Context) bool { return ctx.Value(refetchKey{}) != nil }
