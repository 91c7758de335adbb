package connector

import (
	"context"

	"github.com/weirstream/weir/abi/schema"
)

// SourceHooks is the optional behavior of a Source. See HookProvider.
type SourceHooks struct {
	// Own is for a source that holds a named external resource, such as a replication slot. It is called before splits
	// are listed, with a string that permanently identifies this source of this pipeline. See Owner.
	Own func(owner string)
	// RequestResync is called before splits are opened. The source's position records the requests that it has started,
	// so it can receive a request any number of times. A new request also overrides on_data_lost until the source has
	// caught up.
	RequestResync func([]ResyncRequest)
	// Hold makes the source pause at the positions that another reader has reached. It is called before splits are
	// opened, with a string in the connector's own format.
	Hold func(positions string) error
	// Join is for a source whose tasks exchange information about their splits. It is called before splits are opened.
	// All tasks that read at the same time receive the same group, and no others do.
	Join func(group string) error
	// Assigner selects the task of each split. By default, the index of the split does.
	Assigner SplitAssigner
	// Settle adjusts the restored positions of all splits together, before splits are opened. It returns each position
	// unchanged, or advanced over a range without records.
	Settle func(ctx context.Context, at map[string]Position) map[string]Position
	// CheckEnded is called instead of Open for a restored split that has ended. It is for a source whose splits must be
	// from the same snapshot as those of other sources in its Scope.
	CheckEnded func(ctx context.Context, split Split, end Position) error
	// ConcurrentOpen is set if splits can be opened concurrently.
	ConcurrentOpen bool

	// OpenLog is for a source with one split that reads a table from the transaction log of a database. It starts reading
	// several tables through one connection. The first table is this source's, and all are sources of the same connector
	// with the same connection options and the same owner.
	OpenLog func(ctx context.Context, tables []LogTable) (LogReader, error)

	// Project is for a source that can decode a rejected record again with fewer columns. See Projector.
	Project func(columns *schema.Schema) Projection
	// Recover prepares the record of a dead letter, which has neither headers nor a File, for a Projection. Otherwise it
	// returns the reason why the record cannot be decoded. It requires Project.
	Recover func(ctx context.Context, r *Raw) error
}

// Owner returns the argument of SourceHooks.Own.
func Owner(pipelineUID, operator string) string { return pipelineUID + "/" + operator }

// SplitAssigner distributes the splits of a source whose tasks can list different splits at the same time, so that the
// index of a split cannot select its task.
type SplitAssigner interface {
	// Restore is called before Splits, with the sorted IDs of all splits in the checkpoint. A split that Splits then
	// omits loses its position, unless it is excluded.
	Restore(splits []string)
	// Excludes reports whether the configuration no longer selects a split. Its position stays in the checkpoints.
	Excludes(split string) bool
	// Assign returns the task that reads a split.
	Assign(split Split, parallelism int) int
}

// ReaderHooks is the optional behavior of a Reader. See HookProvider.
type ReaderHooks struct {
	// Waiting returns the reader's lag while Next is not being called.
	Waiting func(ctx context.Context) (uint64, error)
	// Keep is for a reader whose full position is too large to encode for each Fetch. It converts a position that the
	// reader has returned to the form that a checkpoint stores. It is called concurrently with Next.
	Keep func(p Position) (Position, error)
	// Superseded is for a reader whose fetches can have Copies. It reports whether a change of the copy's key was stored
	// after Envelope.Checked and before the copy.
	Superseded func(ctx context.Context, c *Copy) (bool, error)
}
