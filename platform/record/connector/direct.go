package connector

import "context"

// DirectSink provides default methods for a sink without transactions, whose output is visible as
// soon as it is written. Embed it.
type DirectSink struct{}

// Publish does nothing, because there are no transactions.
func (DirectSink) Publish(context.Context, Transaction) error { return nil }

// Close does nothing.
func (DirectSink) Close() error { return nil }

// DirectWriter provides default methods, except Write, for the writer of a DirectSink. A writer
// that buffers rows must override Flush.
type DirectWriter struct{}

// Prepare returns an empty transaction.
func (DirectWriter) Prepare(_ context.Context, checkpoint uint64) (Transaction, error) {
	return Transaction{Checkpoint: checkpoint}, nil
}

// Flush does nothing.
func (DirectWriter) Flush(context.Context) error { return nil }

// State returns nil.
func (DirectWriter) State() []byte { return nil }

// Restore does nothing.
func (DirectWriter) Restore([]byte) error { return nil }

// Recycle does nothing.
func (DirectWriter) Recycle(Transaction) {}

// Close does nothing.
func (DirectWriter) Close() error { return nil }

// WaitForCheckpoint is the boolean option of a sink whose writer has WriterHooks.BeginDeferred.
const WaitForCheckpoint = "wait_for_checkpoint"
