package operator

// OrderlyFailure is an error after which a task stops processing, but fails only when the output of its last checkpoint is
// published. A backfill, which is the remedy for such an error, cannot replace a failed pipeline with unpublished output.
type OrderlyFailure struct{ Err error }

func (f OrderlyFailure) Error() string { return f.Err.Error() }

// Unwrap returns the cause.
func (f OrderlyFailure) Unwrap() error { return f.Err }
