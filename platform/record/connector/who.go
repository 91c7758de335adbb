package connector

import "context"

// Who is for whom something is opened: a pipeline by its uid, or else a namespace.
type Who struct {
	PipelineUID, Namespace string
	Follows                bool // somebody wants to know with which traces records come
	Once                   bool // somebody waits to hear what is wrong: nothing that fails is tried again
	// Former is set when a source of an earlier revision or of a savepoint is released. Resources that its
	// options name explicitly may belong to another source by now.
	Former bool
}

type whoKey struct{}

// For gives a context that says for whom something is opened with it.
func For(ctx context.Context, w Who) context.Context { return context.WithValue(ctx, whoKey{}, w) }

type hearKey struct{}

// Heard gives a context whose owner is told why something outside does not answer; see Tell.
func Heard(ctx context.Context, hear func(reason string)) context.Context {
	return context.WithValue(ctx, hearKey{}, hear)
}

// Tell says why a try has failed that is made again, and by an empty reason that one has succeeded
// since. Any goroutine may do so.
func Tell(ctx context.Context, reason string) {
	if hear, ok := ctx.Value(hearKey{}).(func(string)); ok {
		hear(reason)
	}
}

// WhoOf reads it; empty: nobody has said it.
func WhoOf(ctx context.Context) Who {
	w, _ := ctx.Value(whoKey{}).(Who)
	return w
}
