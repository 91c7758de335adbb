// Package connector is the contract between Weir and where records come from
// and go to. A connector has a folder of its own and one Spec from which its
// configuration is read, checked and documented. It must not know tasks,
// checkpoints' coordination or Wasm.
package connector

import (
	"context"
	"fmt"
	"io"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/record/batch"
)

// Split is a unit of input that is read in order: a partition, a file.
type Split struct {
	ID string // unique and stable within its source
}

// Position is where a reader stands in its split, after what it has given.
// It is JSON, stays readable by later versions, and is opaque to the runtime.
type Position []byte

// Rejected is a record that cannot be decoded.
type Rejected struct {
	Record   Raw
	Reason   string
	Position string // for people: topic, partition, sequence, row; or file and line
	// Fatal is set if skipping the record would corrupt results, so it must not become a dead letter.
	Fatal bool
	// Opaque is set if the record was rejected before it reached the decoder, so that a Projection cannot read it.
	Opaque bool
	// Missing is set by the source operator if only the queries that read these columns lose the record.
	Missing []string
	// Time is set by the source operator if the dead letter must have that time.
	Time int64
}

// Raw is a record as it stands outside.
type Raw struct {
	Key, Value []byte
	TimeMicros int64
	Headers    map[string][]byte

	Topic     string
	Partition int32
	Sequence  uint64
	Row       int32

	// File decodes the record if that depends on the file that contains it. For an opaque record, it is valid only until
	// the next call of the reader.
	File Projector
	// Lenient makes a Projection read invalid values as NULL, if its format supports that.
	Lenient bool
}

// The limits of a Fetch. A reader ends its fetch when it reaches one of them.
const (
	MaxBatchRows  = 4096
	MaxBatchBytes = 1 << 20
)

// Fetch is what a reader gives in one go. The caller owns Batch.
type Fetch struct {
	Batch    *batch.Batch // nil if nothing was decoded; Times hold the source's own times
	Rejected []Rejected
	After    Position
	Bytes    int
	Lag      uint64 // records or messages that are known to wait behind After
	// Stored is when the last of these came to be where they are read, in microseconds; 0: not known.
	Stored int64
	// Drained: nothing waits in the split. Given once with the last rows, and
	// alone when a reader opens on an empty split.
	Drained bool
	// More is set by the reader of a log if its next fetch waits for neither a producer nor a checkpoint.
	More bool
	// Uncommitted accompanies Drained if an open transaction or an incomplete file hides further records. The reader
	// reports when that ends.
	Uncommitted bool
	// Unordered is set for rows that are not in the order in which they were written, such as those of a snapshot. They
	// advance the watermark only when the split is drained, or at the next EndOfSnapshot.
	Unordered, EndOfSnapshot bool
	// Skipped: records before these were gone, and the configuration reads on behind them.
	Skipped *DataLost
	// Warning describes a condition that can make results incomplete. It is shown in the pipeline's status.
	Warning string
	// Advanced requests a checkpoint even without rows, because the external system retains or expires
	// its log according to the checkpointed position.
	Advanced bool
	// Awaited is like Advanced, but the checkpoint is taken on demand, because readers can be waiting for it.
	Awaited bool
	// Hold is set when the reader has delivered everything up to the position at which it is held; see Holder.
	Hold HoldState
	// Traced are rows of Batch whose records came with a trace, in their order, where Who.Follows asks for them.
	Traced []Traced
	// Copies identifies the rows and the rejected records that are replayed dead letters.
	Copies []Copy
}

// Traced is a physical row, and the span of whoever has sent it.
type Traced struct {
	Row int32
	trace.Context
}

// Source is a configured input.
type Source interface {
	// Splits lists what there is to read, in a stable order.
	Splits(ctx context.Context) ([]Split, error)
	// Open starts to read a split after a position; nil: where the configuration says.
	Open(ctx context.Context, split Split, after Position) (Reader, error)
	Close() error
}

// Watched is a Source whose new input can be detected without reading it, so its pipeline can sleep.
// See PollerKind.
type Watched interface{ Watched() bool }

// Discoverer is a Source that can get more splits while it is being read.
type Discoverer interface {
	// Discover waits until there are more than were listed, and lists all of them, the new
	// ones last. A new one is opened without a position. io.EOF: there will be no more.
	Discover(ctx context.Context) ([]Split, error)
}

// CommitListener is a Source that reports committed positions to the external system.
type CommitListener interface {
	// Inform gives positions, by split, of a checkpoint that is committed. An error is no
	// harm: positions in checkpoints are what counts.
	Inform(ctx context.Context, at map[string]Position) error
}

// Reader reads one split. One goroutine uses it at a time.
type Reader interface {
	// Next waits for records. io.EOF ends a bounded split; *DataLost says that
	// records between the position and what is there are gone.
	Next(ctx context.Context) (Fetch, error)
	// Position is where the reader stands: right after Open where it starts, which
	// a checkpoint keeps although nothing was read yet, then After of the last Fetch.
	Position() Position
	Close() error
}

// AtEnd tells whether an error of Next or Discover says that there is no more. One that only wraps
// io.EOF is a connection that has ended, and not the input.
func AtEnd(err error) bool { return err == io.EOF } //nolint:errorlint // see above

// DataLost says that a split no longer holds what should follow a position:
// the stream was purged, recreated or cut. It is never passed over silently.
type DataLost struct {
	Split    string
	From, To uint64 // first and last sequence that is missing; To 0: unknown
	Messages uint64 // the number of unread messages; 0 if it is unknown
	Reason   string
	Scan     bool // a table has changed while its scan was interrupted
}

func (e *DataLost) Error() string {
	if e.To == 0 || e.To < e.From {
		return fmt.Sprintf("data_lost in split %s: %s", e.Split, e.Reason)
	}
	return fmt.Sprintf("data_lost in split %s: sequences %d to %d: %s", e.Split, e.From, e.To, e.Reason)
}

// WriterID names a sink's writer for ever: its transactions belong to it.
type WriterID struct {
	Pipeline string // uid
	Sink     string // operator id
	Task     int
	// Born is when the pipeline was made, in microseconds; 0: not known.
	Born int64 `json:",omitempty"`
}

func (w WriterID) String() string { return fmt.Sprintf("%s.%s.%d", w.Pipeline, w.Sink, w.Task) }

// Transaction is the prepared output of one writer in one epoch: a redo log of
// exactly the bytes to publish. After its checkpoint is committed it is only
// rolled forward.
type Transaction struct {
	Writer WriterID
	// Checkpoint identifies the transaction and increases with each one of its writer. It is the ID of its checkpoint,
	// unless the output of the epoch was split; the parts then have IDs that no other checkpoint has.
	Checkpoint uint64
	Meta       []byte   // the connector's own, small
	Chunks     [][]byte // in order
	// Spilled replaces Chunks while they are in the object store. Only SinkHooks.Secure and PublishGroup receive such a transaction.
	Spilled ChunkLoader
	// Doubt is the user's decision for this attempt; it is no part of what is stored.
	Doubt Doubt
	// Marks are what the transaction leaves in the destination. The writers of a sink with a RollbackDetector set them in Prepare.
	Marks []Mark
	// Previous are the writer's marks that the destination must contain already, ordered by part. The caller of Publish
	// sets them, and they must not be modified.
	Previous []Mark
	// Republished is set if the transaction was published before the destination was rolled back; see SinkHooks.Republishes.
	Republished bool
}

// Serial is higher than that of each earlier transaction of the pipeline, and of pipelines that were deleted
// before it was made, in whichever cluster: checkpoints are further apart than a millisecond.
func (t *Transaction) Serial() uint64 { return uint64(t.Writer.Born/1000) + t.Checkpoint }

// Sink is a configured output.
type Sink interface {
	// Open starts a writer.
	Open(ctx context.Context, id WriterID) (Writer, error)
	// Publish makes a committed transaction visible. It is idempotent, may be
	// called by any task, after any number of crashes, and reports ErrInDoubt
	// if it cannot tell whether the transaction is visible already, and
	// ErrUnpublishable if a part of it never will be, unless t.Doubt says what then.
	// *Refused names rows that are refused only now, and nothing is visible: whoever has
	// another place for them calls again with AssumePublished, which leaves them out.
	Publish(ctx context.Context, t Transaction) error
	Close() error
}

// Writer encodes rows. One goroutine uses it at a time.
type Writer interface {
	// Write encodes at once and keeps nothing of the batch; the caller releases it.
	// *Refused names the rows that can never be stored; the others are written.
	Write(b *batch.Batch) error
	// Prepare ends the epoch: what was written since the last one. A writer
	// without output gives a transaction without chunks. Chunks stay valid and
	// unchanged until Recycle. *Refused names rows that are not in the transaction.
	Prepare(ctx context.Context, checkpoint uint64) (Transaction, error)
	// Flush publishes at once what was written: the at-least-once guarantee.
	Flush(ctx context.Context) error
	// State is what must be in the snapshot besides the transaction (an open
	// file's unsaved bytes); nil if nothing. It is asked after Prepare. Restore
	// takes it back before Write, several times if several writers became one.
	State() []byte
	Restore(state []byte) error
	// Recycle takes a published transaction's memory back.
	Recycle(t Transaction)
	Close() error
}
