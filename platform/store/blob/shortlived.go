package blob

import "context"

type shortLivedKey struct{}

// ShortLived returns a context for writing an object that will probably be deleted within seconds. A store can use a
// cheaper layout for it, with the same durability. The name must determine the content, because a second Put of that
// name may succeed.
func ShortLived(ctx context.Context) context.Context {
	return context.WithValue(ctx, shortLivedKey{}, true)
}

// IsShortLived reports whether a context derives from ShortLived.
func IsShortLived(ctx context.Context) bool { return ctx.Value(shortLivedKey{}) != nil }
