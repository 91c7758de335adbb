package connector

import (
	"context"

	"github.com/weirstream/weir/platform/record/batch"
)

// SinkHooks is the optional behavior of a Sink. See HookProvider.
type SinkHooks struct {
	// Try tests the connection without writing, and returns a short description of the result. By default, a sink is
	// tested by opening a writer.
	Try func(ctx context.Context) (result string, err error)
	// Secure is for a sink that depends on the external system to tell which part of a transaction is already visible,
	// if the system does not retain that information indefinitely. Secure records it. It is called with the committed
	// transactions of a restored checkpoint, in order, before any task publishes one of them.
	Secure func(ctx context.Context, ts []Transaction) error
	// PublishGroup commits the transactions of several sinks atomically, and skips those that are visible already. It is
	// called on the first member's sink, always with the same sinks in the same order.
	PublishGroup func(ctx context.Context, members []GroupMember) error
	// ValidateOutput returns the error that fails the task if the output no longer suits the destination. Publish must not
	// return that error, because a backfill replaces only a pipeline whose committed output is published. ValidateOutput
	// is safe for concurrent use, and does not block.
	ValidateOutput func() error
	// StaleTables is for the sink of a mirror. It returns the reason for each table that the sink has stopped writing.
	// It is safe for concurrent use.
	StaleTables func() map[string]string

	// TableID and PinTable are for a sink whose table name can later refer to an unrelated table, as through a search
	// path. Set both or neither. TableID identifies the table that has received the sink's rows, and is empty if that is
	// not known yet.
	TableID func() string
	// PinTable is called with the TableID of a checkpoint before anything is published. If the name refers to another
	// table, PinTable or the next publication fails.
	PinTable func(earlier string) error

	// Rollbacks detects the loss of published output.
	Rollbacks RollbackDetector
	// Republishes is set if the destination loses a mark only together with the output that it describes, and the
	// transactions contain all of their output. Publishing them again therefore repairs a rollback exactly.
	Republishes bool
	// OmitRows returns the chunks of a transaction without some of its rows. It is for a sink that republishes, and whose
	// destination can reject single rows of a committed transaction.
	OmitRows func(chunks [][]byte, omit func(b *batch.Batch, row int) bool) ([][]byte, error)

	// Pending stores and retries the rows that conflict with other rows. It requires PublishGroup.
	Pending PendingRetrier
	// CountPending returns the number of pending rows that the pipeline with a name has yet to write to the sink's table.
	// It is called without a writer.
	CountPending func(ctx context.Context, pipeline string) (int, error)
}

// WriterHooks is the optional behavior of a Writer. See HookProvider.
type WriterHooks struct {
	// Guarantee replaces the planned guarantee with a weaker one, because the planner cannot see what the destination
	// allows.
	Guarantee Guarantee

	// Push sends the written rows without waiting until they are stored, so that a frame does not have to fill up. Like
	// Flush, it can return *Refused.
	Push func(ctx context.Context) error
	// Mark sends the written rows, and returns a function that waits until they are stored. Another goroutine can call
	// that function while more rows are written.
	Mark func(ctx context.Context) (stored func(context.Context) error, err error)
	// Sent returns the number of bytes that the writer has sent outside of transactions.
	Sent func() uint64
	// BeginDeferred lets the destination of an at-least-once writer detect the repetition of committed output. It precedes
	// the rows of a committed transaction, which end with Flush. A repetition has the same arguments and batches.
	BeginDeferred func(writer WriterID, transaction uint64)

	// CommitsCheaply is set if transactions cost so little that one can be published every few milliseconds.
	CommitsCheaply bool
	// Ripe is for a writer that buffers output across checkpoints, such as an open file. It reports whether the next
	// Prepare would return some of that output without further writes, in which case a checkpoint is requested.
	Ripe func() bool
	// Finish makes the next Prepare return all buffered output.
	Finish func()
	// End appends a trailer after the last row of bounded input. It is not called when the pipeline merely stops.
	End func()

	// TableID and CheckReplacement are for a writer that maintains a table, which can be replaced by another one with the
	// same name. Set both or neither. TableID returns an ID that survives a rename but not a replacement, or an empty
	// string if a replacement is harmless.
	TableID func() string
	// CheckReplacement describes the effect of having written earlier rows under another ID, if there is one. An error
	// fails the job.
	CheckReplacement func(earlier string) (warning string, err error)
}
