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

// GuaranteeReporter is a Writer whose guarantee can be weaker than the planned one, because the planner cannot see what
// the destination allows.
type GuaranteeReporter interface{ Guarantee() Guarantee }

// WaitForCheckpoint is the boolean option of a sink whose writer is a DeferredWriter.
const WaitForCheckpoint = "wait_for_checkpoint"

// DeferredWriter is an at-least-once Writer that lets its destination detect the repetition of committed output.
type DeferredWriter interface {
	// BeginDeferred precedes the rows of a committed transaction, which end with Flush. A repetition has the same
	// arguments and batches.
	BeginDeferred(writer WriterID, transaction uint64)
}
