package connector

// HookProvider is a Source, Reader, Sink or Writer with optional behavior. H is the struct of its role: SourceHooks,
// ReaderHooks, SinkHooks or WriterHooks. Every field of those structs is optional.
//
// Hooks can be called repeatedly and concurrently with other methods. It must not block, and must set the same fields
// in every call.
//
// A type that wraps an interface value has no hooks unless it copies them. A type that embeds a provider inherits hooks
// that call the embedded value, so it must replace the hook of each method that it overrides.
type HookProvider[H any] interface{ Hooks() H }

func hooksOf[H any](v any) (hooks H) {
	if p, ok := v.(HookProvider[H]); ok {
		return p.Hooks()
	}
	return hooks
}

// SourceHooksOf returns the hooks of a source, or the zero value.
func SourceHooksOf(s Source) SourceHooks { return hooksOf[SourceHooks](s) }

// ReaderHooksOf returns the hooks of a reader, or the zero value.
func ReaderHooksOf(r Reader) ReaderHooks { return hooksOf[ReaderHooks](r) }

// SinkHooksOf returns the hooks of a sink, or the zero value.
func SinkHooksOf(s Sink) SinkHooks { return hooksOf[SinkHooks](s) }

// WriterHooksOf returns the hooks of a writer, or the zero value.
func WriterHooksOf(w Writer) WriterHooks { return hooksOf[WriterHooks](w) }
