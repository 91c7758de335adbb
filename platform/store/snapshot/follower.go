package snapshot

import (
	"context"

	"github.com/weirstream/weir/platform/store/blob"
)

// Origin identifies the state of one operator and task in the checkpoints of its pipeline.
type Origin struct {
	// Context ends with the task.
	Context  context.Context //nolint:containedctx // the methods of a state backend have no context
	Store    blob.Store
	Operator string
	Groups   Groups
	// Newest returns the last committed manifest while the task's attempt is current. It is nil if no segment is ever deleted.
	Newest func(context.Context) (*Manifest, error)
}

// InPlaceRestorer is an optional interface for state backends that can read the segments of a checkpoint without loading them.
type InPlaceRestorer interface {
	// RestoresInPlace reports whether RestoreInPlace can be used.
	RestoresInPlace() bool
	// RestoreInPlace replaces all calls of Load. The next checkpoint must build on the manifest.
	RestoreInPlace(o Origin, m *Manifest) error
}

// Follower is an optional interface for a state.Frozen whose backend replaces its own files with committed segments. Its
// methods do not block, and can be called from any goroutine, even after Release.
type Follower interface {
	// Written declares that the changes are in a part, and all earlier changes in earlier parts. It precedes the commit.
	Written(o Origin, id PartID)
	// Committed offers a manifest of the same attempt.
	Committed(m *Manifest)
	// LiveBytes estimates the uncompressed size of the state at the barrier.
	LiveBytes() int64
	// SpillsConstantly reports whether large changes have exceeded memory at least once per second.
	SpillsConstantly() bool
	// Thrashes reports whether lookups would be much faster with fewer segments; see Reader.Thrashes.
	Thrashes() bool
	// Fragmented is Reader.Fragmented for the segments that the backend reads.
	Fragmented() []Extent
}
