package blob

import "context"

type rarelyReadKey struct{}

// RarelyRead returns a context for writing an object that is normally read only after a failure. A store can keep it out of
// its caches.
func RarelyRead(ctx context.Context) context.Context {
	return context.WithValue(ctx, rarelyReadKey{}, true)
}

// IsRarelyRead reports whether a context derives from RarelyRead.
func IsRarelyRead(ctx context.Context) bool { return ctx.Value(rarelyReadKey{}) != nil }
